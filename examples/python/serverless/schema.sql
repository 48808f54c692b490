CREATE TABLE orders (
  id       uuid    PRIMARY KEY,
  sku      text    NOT NULL,
  quantity integer NOT NULL CHECK (quantity > 0)
);

CREATE TABLE stock (
  sku       text    PRIMARY KEY,
  available integer NOT NULL CHECK (available >= 0)
);
