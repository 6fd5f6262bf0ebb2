import { writeFileSync } from "node:fs"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { addressOf } from "../../../../server/devnet/simulated/transfer.ts"
import { makeEvmService, monitorsOf, runCommand, TOKEN } from "./service.ts"

/** A sound ledger with deposits of 1 and 20, and a function that reconciles a file. */
const makeLedger = Effect.gen(function* () {
  const { deploy, pay, folder } = yield* makeEvmService
  pay([20])
  const { url, table } = yield* deploy({ on: monitorsOf(true) })
  const rows = (yield* table).map((row) => ({ ...row, asset: addressOf(TOKEN) }))
  const reconcile = (content: ReadonlyArray<object>, ...flags: ReadonlyArray<string>) => {
    writeFileSync(`${folder}/rows.json`, JSON.stringify(content))
    const command = `blockwatcher reconcile --network net --action credit --from 1 --grace 0 --url ${url}`
    return runCommand([command, `--rows ${folder}/rows.json`, ...flags].join(" "))
  }
  return { rows, reconcile }
})

it.live("fails under --strict unless each row's address, asset and amount were compared", () =>
  Effect.gen(function* () {
    const { rows, reconcile } = yield* makeLedger
    assert.isNull((yield* reconcile(rows, "--strict")).failure)
    for (const column of ["address", "asset", "amount"]) {
      const partial = rows.map((row) => ({ ...row, [column]: undefined }))
      assert.isNull((yield* reconcile(partial)).failure)
      const { failure, output } = yield* reconcile(partial, "--strict")
      assert.match(failure!, /not everything was compared/)
      assert.include(output, `2 rows have no \`${column}\``)
      assert.notInclude(output, "equals the chain")
    }
    assert.isNotNull((yield* reconcile([rows[0]!, { ...rows[1], address: null }], "--strict")).failure)
  }),
)

it.live("shows no total of a ledger whose amounts it has not read", () =>
  Effect.gen(function* () {
    const { rows, reconcile } = yield* makeLedger
    const unnamed = rows.map(({ amount, ...row }) => ({ ...row, value: `${amount}0` }))
    assert.match((yield* reconcile(unnamed)).output, /^0x0+1001 +21 +not read +0$/m)
    assert.deepInclude(JSON.parse((yield* reconcile(unnamed, "--json")).output).totals[0], {
      chain: "21",
      ledger: null,
    })
  }),
)
