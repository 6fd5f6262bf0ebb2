/* Runs `reconcile`, and the commands that it prints, in a process of the program. */
import { parseArgs } from "node:util"
import { Context, Effect, Layer } from "effect"
import { Actions, Resources } from "../../../core/index.ts"
import { reconcileLedger } from "../../../server/cli/commands/reconcile/run.ts"
import { GraphqlServer } from "../../../server/http.ts"
import { STEP_MS } from "./scene.ts"

const TEXT = { type: "string" } as const

/** Splits a printed command into its words and flags. It throws for a flag that the operator does not know. */
export const parse = (command: string) =>
  parseArgs({
    args: command.split(" ").slice(1),
    options: { network: TEXT, action: TEXT, from: TEXT, to: TEXT, rows: TEXT, "by-hand": { type: "boolean" } },
    allowPositionals: true,
  })

/** Runs `reconcile` against this process, which serves its API for that long. */
export const reconcile = Effect.fnUntraced(function* (command: string) {
  const { network, action, from, rows = null } = parse(command).values
  const api = yield* Layer.build(GraphqlServer.layer({ host: "127.0.0.1", port: 0, open: true, closeTimeoutMs: 100 }))
  return yield* reconcileLedger(
    { url: Context.get(api, GraphqlServer).url, token: null },
    {
      network: network!,
      ledger: { kind: "action", name: action! },
      range: { from: Number(from) },
      rows,
      graceMs: 0,
      receipts: false,
    },
  )
}, Effect.scoped)

/** Runs a command that `reconcile` has printed. */
export const runPrinted = Effect.fnUntraced(function* (command: string) {
  const actions = yield* Actions
  const resources = yield* Resources
  const { positionals, values } = parse(command)
  const [verb, subject, ...rest] = positionals
  const range = { from: Number(values.from), to: Number(values.to) }
  if (verb === "backfill") {
    const { id } = yield* resources.backfillMonitor(subject!, range)
    while ((yield* resources.backfills).some((job) => job.id === id && job.state === "RUNNING"))
      yield* Effect.sleep(STEP_MS / 10)
  } else if (verb === "recheck") yield* resources.recheckNetwork(values.network!, range)
  else if (subject === "repair")
    yield* actions.repair(rest[0]!, { matches: rest.slice(1), byHand: values["by-hand"] ?? false })
  else if (subject === "retry") yield* Effect.forEach(rest, actions.retry)
  else yield* Effect.die(new Error(`the operator does not know the command ${command}`))
})
