import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Blockwatcher, layerSqlite, RetireRefused } from "../../../core/index.ts"
import { startRelease } from "../../core/actions/deploys/fixture.ts"
import { serveRuntime } from "../../support/advice.ts"
import { graphqlData } from "../../support/graphql.ts"
import { temporaryFolder } from "../../support/process.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"
import { wait } from "../../support/wait.ts"
import { runCommand } from "./reconcile/service.ts"

it.live("actions retire previews, needs --yes without a terminal and --force for applied matches, and is audited", () =>
  Effect.gen(function* () {
    const [storage, feed] = [layerSqlite({ path: `${yield* temporaryFolder}/rows.db` }), new ScriptedFeed()]
    const old = yield* startRelease(storage, feed, { ledgers: { credit: ["usdc"] }, payers: ["mail", "pay"] })
    yield* Effect.all([old.mine(), old.mine("usdc"), old.expectBooked({ credit: 1 }), old.stop])
    const { context, actions, withdraw } = yield* startRelease(storage, feed, { payers: ["pay"] })
    yield* withdraw(2)
    const url = yield* serveRuntime(context)
    const retire = (words: string) => runCommand(`blockwatcher actions retire ${words} --url ${url}`)

    assert.match((yield* retire("mail --dry-run --yes")).output, /2 deliveries to cancel.*nothing was changed/s)
    const unasked = yield* retire("mail --force")
    assert.include(unasked.output, "2 deliveries to cancel")
    assert.match(unasked.failure!, /nothing was changed.*--yes/)
    assert.include((yield* retire("pay --yes --force")).failure, "this process has it")
    assert.include((yield* retire("mial --yes")).failure, '"mial" does not exist')
    const unforced = yield* retire("credit --yes")
    assert.match(unforced.output, /warning: it has applied matches.*formerly/)
    assert.match(unforced.failure!, /nothing was changed.*--force/)
    assert.strictEqual(yield* actions.count({ state: "cancelled" }), 0)

    const report = JSON.parse((yield* retire("mail --yes --json")).output)
    assert.deepStrictEqual(report, { action: "mail", cancelled: 2, unconfirmed: 0, spared: 0, warning: null })
    assert.include((yield* retire("credit --yes --force")).output, "credit is retired")
    const shown = yield* wait(() =>
      graphqlData(url, "{ actions { name retired } auditLog(last: 1) { nodes { operation resource arguments } } }"),
    )
    assert.deepInclude(shown.actions, { name: "mail", retired: true })
    assert.deepStrictEqual(shown.auditLog.nodes, [
      { operation: "retireAction", resource: "credit", arguments: { action: "credit", dryRun: false, force: true } },
    ])
  }),
)

it.live("a program with promises retires an action, which the audit log records", () =>
  Effect.gen(function* () {
    const storage = layerSqlite({ path: `${yield* temporaryFolder}/rows.db` })
    const worker = yield* startRelease(storage, new ScriptedFeed(), { payers: ["mail"] })
    const app = yield* Effect.acquireRelease(
      wait(() => Blockwatcher.start({ storage, plugins: [scriptedSource(new ScriptedFeed())] })),
      (started) => wait(() => started.stop()),
    )
    assert.instanceOf(yield* wait(() => app.actions.retire("mail").catch((error: unknown) => error)), RetireRefused)
    yield* worker.stop
    assert.deepInclude(yield* wait(() => app.with({ actor: "ann" }).actions.retire("mail")), { action: "mail" })
    const { entries } = yield* wait(() => app.auditLog.entries({ last: 1 }))
    assert.deepInclude(entries[0], { actor: "ann", operation: "retireAction", resource: "mail", outcome: "SUCCEEDED" })
  }),
)
