FROM node:26-slim AS build
WORKDIR /src
COPY . .
# No dependency needs its install script. The workspace only holds a script for Windows.
RUN npm ci --ignore-scripts --workspaces=false && npm run build
# Keep the locked production dependencies. Effect is a peer, which npm omits while it is also a development dependency.
# The brokers' clients are optional peers, and stay once they are no longer optional.
RUN npm pkg delete devDependencies workspaces peerDependenciesMeta \
  && npm prune --omit=dev --ignore-scripts \
  && find node_modules dist -type f \( -name '*.map' -o -name '*.ts' -o -name '*.[cm]ts' \) -delete \
  && rm -rf node_modules/better-sqlite3/deps \
  && mkdir -p /out/app /out/data \
  && mv bin dist node_modules package.json LICENSE /out/app \
  && cp -r --parents server/devnet/simulated/seeds /out/app \
  && ln -s blockwatcher.js /out/app/bin/blockwatcher

FROM node:26-slim
COPY --from=build /out/app /app
COPY --from=build --chown=1000:1000 /out/data /data
# The server listens on all addresses, so it starts only with BLOCKWATCHER_API_TOKEN or BLOCKWATCHER_TOKENS_FILE.
ENV PATH=/app/bin:$PATH \
  NODE_ENV=production \
  NODE_OPTIONS=--max-semi-space-size=32 \
  MALLOC_ARENA_MAX=2 \
  BLOCKWATCHER_HOST=0.0.0.0 \
  BLOCKWATCHER_PORT=4000 \
  BLOCKWATCHER_DATABASE_URL=sqlite:/data/blockwatcher.db
# Numeric, so that Kubernetes can verify runAsNonRoot.
USER 1000:1000
WORKDIR /data
VOLUME /data
EXPOSE 4000
HEALTHCHECK --interval=15s --timeout=5s --start-period=60s \
  CMD ["node", "-e", "fetch(`http://127.0.0.1:${process.env.BLOCKWATCHER_PORT}/servingz`).then((r) => process.exit(r.ok ? 0 : 1))"]
ENTRYPOINT ["blockwatcher"]
CMD ["serve"]
