import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { type SeedFile, Storage } from "../../../../core/index.ts"
import { lossesAt } from "../../../../core/storage/backup/downgrade-losses.ts"
import { restore } from "../../../../core/storage/backup/restore.ts"
import { unsupportedAt } from "../../../../core/storage/backup/unsupported.ts"
import evmRpc from "../../../../plugins/sources/evm-rpc/index.ts"
import { ACCOUNT } from "../../../support/anvil.ts"
import { type Process, resourcesOf, runOver } from "../../../support/runtime.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { waitFor } from "../../../support/wait.ts"
import { networkOf } from "../../../support/watch-harness.ts"
import { startMiningChain } from "../../services/watches/mining-chain.ts"
import {
  A,
  B,
  C,
  derive,
  fileOf,
  makePlugins,
  monitorIds,
  NETWORK,
  watched,
  watchOf,
} from "../../services/watches/stored.ts"
import { backUp, downgradeTo, newPath, onNewPostgres, onSqlite, sql, type TestDatabase } from "./databases.ts"

type Server = Pick<Process, "resources" | "storage">

const using = <X, E>(
  database: TestDatabase,
  files: ReadonlyArray<SeedFile>,
  use: (server: Server) => Effect.Effect<X, E>,
) =>
  Effect.gen(function* () {
    const storage = Context.get(yield* Layer.build(database.storage), Storage)
    const runtime = yield* runOver(storage, {
      plugins: [...makePlugins().plugins, evmRpc],
      seeds: [fileOf("network", NETWORK), ...files],
    })
    return yield* use({ storage, resources: resourcesOf(runtime) })
  }).pipe(Effect.scoped)

describeEachDatabase("watches on %s", (name) => {
  const newDatabase = name === "SQLite" ? Effect.map(newPath, onSqlite) : onNewPostgres

  it.live("return with a restore, which keeps later addresses, each in one watch", () =>
    Effect.gen(function* () {
      const database = yield* newDatabase
      yield* using(database, [fileOf("watch", watchOf("w", A, B))], (server) =>
        Effect.all([derive(server, ["w", A], ["a"]), derive(server, ["w", B], ["b"])]),
      )
      const file = yield* backUp(database)
      const later = [fileOf("watch", watchOf("w", C)), fileOf("watch", watchOf("split", A))]
      yield* using(database, later, (server) =>
        Effect.all([derive(server, ["split", A], ["a", "token"]), derive(server, ["w", C], ["c"])]),
      )
      yield* restore(database, file, "auto")
      assert.deepStrictEqual(yield* using(database, [], watched), ["w a a token", "w b b", "w c c"])
      assert.deepStrictEqual(yield* using(database, later, watched), ["split a a token", "w c c"])

      const empty = onSqlite(yield* newPath)
      yield* restore(empty, file, "move")
      assert.deepStrictEqual(yield* using(empty, [], watched), ["w a a", "w b b"])
    }),
  )

  it.live("leave ordinary monitors at a downgrade, which names them, and return from their files", () =>
    Effect.gen(function* () {
      const database = yield* newDatabase
      const files = [fileOf("watch", watchOf("w", A, B))]
      // Its source inspects nothing, so B gets a derivation that only has a problem.
      yield* using(database, files, (server) =>
        Effect.andThen(
          derive(server, ["w", A], ["a"]),
          waitFor("B has failed", server.resources.watches, ([one]) => one!.addresses[1]!.error !== null),
        ),
      )
      const file = yield* newPath
      yield* downgradeTo("0028-unconfirmed", database)
      assert.deepStrictEqual(yield* lossesAt(yield* database.downgrade(file), file), [
        `address ${B} of watch "w" has no monitors yet, and that release judges it only from its inspection on`,
      ])
      const second = yield* newPath
      assert.strictEqual(yield* database.downgrade(second), "0023-acknowledged")
      assert.deepStrictEqual(yield* lossesAt("0023-acknowledged", second), [
        'watch "w" is dropped, and its monitors go on as ordinary ones that nothing keeps current. Remove its seed file watches/w.yaml',
        `address ${B} of watch "w" has no monitors yet, so nothing watches it`,
      ])
      assert.isEmpty(sql(yield* backUp(database), "SELECT * FROM seeds WHERE kind = 'watch'"))
      const upgraded = yield* using(database, files, (server) => Effect.all([watched(server), monitorIds(server)]))
      assert.deepStrictEqual(upgraded, [["w a", "w b"], ["a"]])
    }),
  )

  it.live("keep their real monitors through a restore, and hold up a downgrade until they are deleted", () =>
    Effect.gen(function* () {
      const { node, contracts } = yield* startMiningChain
      const [safe, token] = yield* Effect.promise(async () => [await contracts.safe("1.4.1"), await contracts.token()])
      const usual = networkOf(node.url)
      const network = { ...usual, config: { ...usual.config, head_first: true } }
      const presets = { paused: true, "supply-changed": true, "safe-executed": true }
      const addresses = [ACCOUNT, safe, token].map((address) => ({ network: "n", address }))
      const watch = { id: "w", presets, addresses }
      const files = [fileOf("network", network), fileOf("watch", watch)]
      const monitors = ({ resources }: Server) =>
        Effect.map(resources.monitors, (all) => new Map(all.map((one) => [one.id, one])))

      const first = yield* newDatabase
      const derived = yield* using(first, files, (server) =>
        waitFor("all are derived", server.resources.watches, ([one]) =>
          one!.addresses.every(({ summary }) => summary !== null),
        ).pipe(Effect.andThen(monitors(server))),
      )
      const database = yield* newDatabase
      yield* restore(database, yield* backUp(first), "move")
      const bases = "SELECT id FROM seeds WHERE base IS NOT NULL ORDER BY id"
      const file = yield* newPath
      yield* downgradeTo("0026-seed-bases", database)
      assert.include((yield* Effect.flip(database.downgrade(file))).message, 'deleteWatch(id: "w")')
      const restored = yield* backUp(database)
      assert.deepStrictEqual(sql(restored, bases), [{ id: "n" }, { id: "test" }, { id: "w" }])

      const [ofNetwork, ...lines] = yield* unsupportedAt("0023-acknowledged", restored)
      assert.strictEqual(ofNetwork, 'network "n": config.head_first')
      const named = new Set(lines.map((line) => line.split('"')[1]))
      const unknown = derived.keys().filter((id) => id.includes("funds-leaving"))
      assert.includeMembers([...named], [...unknown])

      const kept = yield* using(database, files, (server) =>
        Effect.tap(monitors(server), server.resources.deleteWatch("w")),
      )
      for (const { id, revision } of derived.values()) assert.deepInclude(kept.get(id), { revision, error: null })
      assert.strictEqual(yield* downgradeTo("0023-acknowledged", database, file), "0023-acknowledged")
      assert.deepStrictEqual(yield* unsupportedAt("0023-acknowledged", file), [ofNetwork])

      assert.isEmpty(yield* using(database, [files[0]!], monitors))
      assert.deepStrictEqual(sql(yield* backUp(database), bases), [{ id: "n" }, { id: "test" }])
    }),
  )
})
