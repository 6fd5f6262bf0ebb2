import { Effect } from "effect"
import { reconcileLedger } from "../../server/cli/commands/reconcile/run.ts"
import { contend, startClock } from "../contender.ts"

await contend(async ({ url, rows }: { readonly url: string; readonly rows: string }) => {
  const read = startClock()
  const ledger = { kind: "sink", name: "ledger" } as const
  const request = { network: "made", ledger, rows, range: { from: 1 }, graceMs: 0, receipts: false }
  const { clean, inFlight, payments } = await Effect.runPromise(reconcileLedger({ url, token: null }, request))
  if (!clean || inFlight > 0) throw new Error("the rows were not found to equal the chain")
  return read(payments)
})
