/* What an operator does about the fault `action_matches_missed`: the commands of its remedy, and those that they print. */
import { parseArgs } from "node:util"
import { Context, Effect, Layer } from "effect"
import { Actions, type Fault, Resources } from "../../../../core/index.ts"
import { reconcileLedger } from "../../../../server/cli/commands/reconcile/run.ts"
import { GraphqlServer } from "../../../../server/http.ts"
import { type Scene, STEP_MS } from "../scene.ts"

const TEXT = { type: "string" } as const

/** Splits a printed command into its words and flags. It throws for a flag that the operator does not know. */
const parse = (command: string) =>
  parseArgs({
    args: command.split(" ").slice(1),
    options: { network: TEXT, action: TEXT, from: TEXT, to: TEXT },
    allowPositionals: true,
  })

/** Runs `reconcile` against this process, which serves its API for that long. */
const reconcile = Effect.fnUntraced(function* (command: string) {
  const { network, action, from } = parse(command).values
  const api = yield* Layer.build(GraphqlServer.layer({ host: "127.0.0.1", port: 0, open: true, closeTimeoutMs: 100 }))
  return yield* reconcileLedger(
    { url: Context.get(api, GraphqlServer).url, token: null },
    {
      network: network!,
      ledger: { kind: "action", name: action! },
      range: { from: Number(from) },
      rows: null,
      graceMs: 0,
      receipts: false,
    },
  )
}, Effect.scoped)

/** Runs a command that `reconcile` has printed. */
const run = Effect.fnUntraced(function* (command: string) {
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
  else if (subject === "repair") yield* actions.repair(rest[0]!, { matches: rest.slice(1) })
  else if (subject === "retry") yield* Effect.forEach(rest, actions.retry)
  else yield* Effect.die(new Error(`the operator does not know the command ${command}`))
})

/**
 * Follows the remedy once, and dismisses the fault if that finds nothing left to do.
 * @param lastMissed the block by which the monitors were back, which must be confirmed first
 */
export const repairMissedMatches = Effect.fnUntraced(function* (
  { log, reach }: Scene,
  { remedy }: Fault,
  lastMissed: number,
) {
  const commands = Array.from(remedy.matchAll(/`(blockwatcher [^`]+)`/g), ([, command]) => command!)
  const reports = yield* Effect.forEach(commands.slice(0, -1), reconcile)
  for (const { findings } of reports) log(`reconcile finds ${JSON.stringify(findings)}`)
  const printed = reports
    .flatMap(({ remedies }) => remedies)
    // Its advice applies only "if the payments are deposits", and those to a customer who was not listed are none.
    .filter(({ cause }) => cause !== "unlisted")
    .flatMap((advice) => advice.commands)
  for (const command of printed) {
    log(`the operator runs ${command}`)
    reach("missed matches that the operator repairs")
    yield* run(command)
  }
  const isCompared = reports.every(({ to, unread, inFlight }) => to >= lastMissed && unread.length + inFlight === 0)
  if (printed.length > 0 || !isCompared) return
  log(`the operator runs ${commands.at(-1)}`)
  yield* (yield* Actions).dismiss(parse(commands.at(-1)!).positionals.at(-1)!)
})
