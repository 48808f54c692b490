import { Column, Entity, PrimaryColumn, PrimaryGeneratedColumn } from 'typeorm'

@Entity('orders')
export class Order {
  @PrimaryGeneratedColumn('uuid')
  id!: string

  @Column()
  sku!: string
}

@Entity()
export class Stock {
  @PrimaryColumn()
  sku!: string

  @Column()
  available!: number
}
