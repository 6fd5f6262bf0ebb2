# blockwatcher with PostgreSQL. docs/guides/deployment.md explains the settings.
#
# Start in the directory where you ran `blockwatcher init`, which has .env and my-seeds. In .env, set
# BLOCKWATCHER_PUBLIC_URL to the address where people open the console. $CHECKOUT is your checkout of blockwatcher's
# repository. Foundry's `out` holds the ABI files that the seed files name, so skip it if they name none. User 1000 must
# be able to read the copies.
#
#   echo "BLOCKWATCHER_API_TOKEN=$(openssl rand -hex 32)" >> .env
#   cp -R my-seeds/. "$CHECKOUT/deploy/seeds"
#   cp -R out "$CHECKOUT/deploy"
#   cp .env "$CHECKOUT/deploy" && cd "$CHECKOUT/deploy"
#   echo "POSTGRES_PASSWORD=$(openssl rand -hex 32)" >> .env
#   docker compose up --detach
#
# Later, copy only the seed files and ABIs. Keep deploy/.env, because the database keeps its first password.
# Stop the server while you copy a change that spans several seed files, or it could apply half of the change.
services:
  blockwatcher:
    build: ..
    restart: unless-stopped
    # Reaps the processes that script sinks leave behind.
    init: true
    # Longer than the drain timeout of 20 s. Docker's default is 10 s.
    stop_grace_period: 30s
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    ports: ["127.0.0.1:4000:4000"]
    # Also holds the secrets that seeds refer to as env:NAME.
    env_file: .env
    environment:
      BLOCKWATCHER_API_TOKEN: ${BLOCKWATCHER_API_TOKEN:?set it in deploy/.env}
      BLOCKWATCHER_DATABASE_URL: postgres://blockwatcher@postgres/blockwatcher
      PGPASSWORD: ${POSTGRES_PASSWORD:?set it in deploy/.env}
      BLOCKWATCHER_SEEDS_DIR: /seeds
    volumes:
      - ./seeds:/seeds:ro
      # The ABI files that seeds name as ../out/…. For Hardhat, mount ./artifacts at /artifacts.
      - ./out:/out:ro
    depends_on:
      postgres:
        condition: service_healthy

  postgres:
    image: postgres:18
    restart: unless-stopped
    environment:
      POSTGRES_USER: blockwatcher
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?set it in deploy/.env}
    volumes: ["postgres:/var/lib/postgresql"]
    healthcheck:
      # Over TCP, because the temporary server of the first start only listens on its socket.
      test: [CMD, pg_isready, --host=127.0.0.1, --username=blockwatcher]
      interval: 5s
      retries: 12

volumes:
  postgres:
