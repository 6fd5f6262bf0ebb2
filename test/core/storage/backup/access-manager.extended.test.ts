/* The way back to 0.6.0, which cannot follow the calls that wait in an AccessManager. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { lossesAt } from "../../../../core/storage/backup/downgrade-losses.ts"
import { unsupportedAt } from "../../../../core/storage/backup/unsupported.ts"
import { startManagedVault } from "../../../plugins/sources/evm-rpc/queues/managed-vault.ts"
import { THIEF } from "../../../support/constants.ts"
import { callData } from "../../../support/standard-contracts.ts"
import { newPath, onSqlite, sql } from "./databases.ts"

it.live("a downgrade refuses the user's monitor of an AccessManager, and deletes the derived one", () =>
  Effect.gen(function* () {
    const { manager, schedule, story, path, ...harness } = yield* startManagedVault
    yield* harness.watchVault
    const admin = yield* schedule({ to: manager, data: callData("grantRole(uint64,address,uint32)", 0n, THIEF, 0) })
    yield* story(admin, "critical")
    const selector = { kind: "state", each: { queue: "access-manager", address: manager } }
    yield* harness.resources().putMonitor({ id: "own", network: "n", selector, predicate: "false" })
    yield* harness.stop

    const refusal = (yield* Effect.flip(onSqlite(path).downgrade(yield* newPath))).message
    assert.include(refusal, 'do this first: remove the queue access-manager from the monitor "own". ')
    sql(path, "DELETE FROM monitors WHERE id = 'own'")
    const ids = () => sql(path, "SELECT id FROM monitors ORDER BY id").map(({ id }): string => id)
    const before = ids()
    const derived = before.find((id) => id.endsWith("timelock-scheduled"))!
    const file = yield* newPath
    assert.strictEqual(yield* onSqlite(path).downgrade(file), "0028-unconfirmed")
    assert.deepStrictEqual(ids(), before.toSpliced(before.indexOf(derived), 1))
    assert.notInclude(JSON.stringify(sql(path, "SELECT derivation FROM derivations")), derived)
    const losses = (yield* lossesAt("0028-unconfirmed", file)).join("\n")
    assert.match(losses, new RegExp(`"${derived}" .* is deleted. Its alerts are resolved`))
    assert.isEmpty(yield* unsupportedAt("0028-unconfirmed", file))

    yield* harness.restart
    yield* story(admin, "critical", "resolved", "critical")
  }),
)
