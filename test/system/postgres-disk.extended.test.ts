import { rmSync, writeFileSync } from "node:fs"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { logs, makeInstallation } from "../core/storage/backup/installation.ts"
import { Postgres } from "../support/postgres.ts"
import { startServe, temporaryFolder, writeFiles } from "../support/process.ts"
import { canMount, smallDisk } from "../support/small-disk.ts"
import { waitFor } from "../support/wait.ts"

const MEGABYTES = 100

it.live.runIf(canMount)(
  "a full PostgreSQL disk shows as such, and nothing is lost or repeated once there is room",
  () =>
    Effect.gen(function* () {
      const { chain, network, monitor, sinks, holdsCanonical, receiver, messages } = yield* makeInstallation
      const [disk, seeds] = [yield* smallDisk(MEGABYTES), yield* temporaryFolder]
      const database = yield* Effect.acquireRelease(
        Effect.promise(() => Postgres.start(disk)),
        (started) => Effect.promise(() => started.close()),
      )
      yield* writeFiles(seeds, {
        "networks/net.json": network,
        "monitors/all.json": { ...monitor, sinks: ["resets"] },
        "sinks/resets.json": sinks[0],
      })
      const server = yield* startServe({ SEEDS_DIR: seeds, DATABASE_URL: database.url("postgres") })
      const get = (path: string) => Effect.promise(async () => (await fetch(new URL(path, server.url))).text())
      const troubles = Effect.map(get("/metrics"), (text) =>
        [...text.matchAll(/^blockwatcher_trouble.*cause="(\w+)"/gm)].map(([, cause]) => cause).join(),
      )
      yield* holdsCanonical

      assert.throws(() => writeFileSync(`${disk}/filler`, Buffer.alloc(MEGABYTES * 2 ** 20)), /ENOSPC/)
      chain.mine(200, logs)
      yield* waitFor("only the disk is blamed", troubles, (causes) => causes === "database_disk_full")
      yield* waitFor("the reason is shown", get("/readyz"), (body) => body.includes("No space left"))
      chain.reorg(202, { length: 203, logs })

      rmSync(`${disk}/filler`)
      yield* holdsCanonical
      yield* waitFor("the trouble ends", troubles, (causes) => causes === "")
      assert.lengthOf(receiver.requests, messages("resets", "match").length + messages("resets", "retracted").length)
      assert.strictEqual(yield* server.stop, 0)
    }),
  300_000,
)
