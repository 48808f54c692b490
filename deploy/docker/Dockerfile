# An image for `outbox run` and `outbox migrate`. This project's tests do not build it.
# It expects a project with outbox.json, the package's tarball in vendor/, and your database driver and broker clients.
FROM node:26-slim
ENV NODE_ENV=production
WORKDIR /app
COPY package.json package-lock.json ./
COPY vendor ./vendor
RUN npm ci --omit=dev --ignore-scripts && npm cache clean --force
COPY outbox.json ./
# The "node" user. Kubernetes requires a numeric ID to verify runAsNonRoot.
USER 1000:1000
EXPOSE 9464
HEALTHCHECK CMD ["node", "-e", "fetch('http://127.0.0.1:9464/healthz').then(({ ok }) => process.exit(ok ? 0 : 1))"]
# Pass OUTBOX_DATABASE_URL when you start the container. Avoid npx or a shell so that SIGTERM reaches the relay.
ENTRYPOINT ["node_modules/.bin/outbox"]
CMD ["run", "--config", "outbox.json", "--host", "0.0.0.0"]
