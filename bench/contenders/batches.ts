import { createRequire } from "node:module"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import type { Effect as Effects, Scope } from "effect"
import { Pool } from "pg"
import type { Action as AnyAction } from "../../core/index.ts"
import {
  ADD,
  ADD_ALL,
  checkTotal,
  columnsOf,
  type Credit,
  CREDIT,
  CREDIT_ALL,
  creditsOf,
  type JobTask,
  untilHandled,
} from "../batch-jobs.ts"
import { contend } from "../contender.ts"
import { CHAIN_ID, sumOfTransfers, TOKEN } from "../generated-chain.ts"
import { startClockWithServer } from "../postgres-cpu.ts"

/**
 * Runs the code of a checkout. It stores a backlog of one-row jobs, handles that backlog, or credits the payments of a chain,
 * with one statement for a run or with one for each payment.
 */
export interface BatchesTask extends JobTask {
  readonly checkout: string
  readonly work: "fill" | "rows" | "payments" | "payments in a loop"
  readonly chainUrl?: string
}

const EVENT = "event Transfer(address indexed from, address indexed to, uint256 value)"
const UNFINISHED = "select from blockwatcher_action_deliveries where state = 'running'"

/** Stores the newest event and its delivery again for each payload. Emitting them all would take longer than handling them. */
const COPY_NEWEST = `with copies as (
    insert into blockwatcher_events (id, payload, type, version, encoding, traceparent, depth, created_at)
    select e.id || '-' || u.place, u.payload, e.type, e.version, e.encoding, e.traceparent, e.depth, e.created_at
    from (select * from blockwatcher_events order by seq desc limit 1) e, unnest($1::text[]) with ordinality u (payload, place)
    returning seq)
  insert into blockwatcher_action_deliveries (event_seq, action, state, attempts, due, created_at)
  select seq, d.action, d.state, d.attempts, d.due, d.created_at
  from (select * from blockwatcher_action_deliveries order by pk desc limit 1) d, copies order by seq`

const payloadOf = ({ payload }: { readonly payload: Credit }) => payload

const creditOf = ({ payload }: { readonly payload: { readonly args: { to: string; value: bigint } } }): Credit => ({
  id: payload.args.to,
  amount: `${payload.args.value}`,
})

await contend(async ({ checkout, work, url, chainUrl, serverPid, events, batch }: BatchesTask) => {
  const { resolve } = createRequire(join(checkout, "package.json"))
  const load = (name: string) => import(pathToFileURL(resolve(name)).href)
  const { Effect, Layer, References, Context, Deferred, Schema }: typeof import("effect") = await load("effect")
  const core: typeof import("../../core/index.ts") = await load("./core/index.ts")
  const evm: typeof import("../../plugins/sources/evm-rpc/index.ts") = await load("./plugins/sources/evm-rpc/index.ts")
  const { Action, Actions, Blockwatcher, EventType, fromPg, layerPostgres } = core

  const pool = new Pool({ connectionString: url, max: 16 })
  const client = fromPg(pool, { isolation: "read committed" })
  let seen = 0

  const schema = Schema.Struct({ id: Schema.String, amount: Schema.String })
  const Deposited = EventType.make({ name: "deposited", version: 1, schema })

  /** Writes the credits of a run. */
  const write = async (tx: Pick<Pool, "query">, credits: ReadonlyArray<Credit>) => {
    const [one, all] = work === "rows" ? [CREDIT, CREDIT_ALL] : [ADD, ADD_ALL]
    if (batch !== undefined && work !== "payments in a loop") await tx.query(all, columnsOf(credits))
    else for (const { id, amount } of credits) await tx.query(one, [id, amount])
    seen += credits.length
  }

  const rowsAction = (): AnyAction<unknown, never> => {
    const shared = { name: "credit", on: Deposited, client }
    if (batch === undefined) return Action.async({ ...shared, run: ({ tx, event }) => write(tx, [event.payload]) })
    return Action.async({ ...shared, batch, run: ({ tx, events }) => write(tx, events.map(payloadOf)) })
  }

  const paymentsAction = (): AnyAction<unknown, never> => {
    const on = evm.evmEvent({ id: "deposits", network: "chain", address: TOKEN, event: EVENT })
    const shared = { name: "credit", on, client, revert: () => {} }
    if (batch === undefined)
      return Action.whileStanding({ ...shared, apply: ({ tx, event }) => write(tx, [creditOf(event)]) })
    return Action.whileStanding({ ...shared, batch, apply: ({ tx, events }) => write(tx, events.map(creditOf)) })
  }

  const storage = layerPostgres({ url })
  const handled = Effect.promise(() => untilHandled(pool, () => seen >= events, UNFINISHED))

  const fill = Effect.gen(function* () {
    const layer = Blockwatcher.layer({ storage, actions: [rowsAction()], settings: { actionConcurrency: 0 } })
    const { emit } = Context.get(yield* Layer.build(layer), Actions)
    for (const credits of creditsOf(events)) {
      const [first, ...others] = credits
      yield* emit(Deposited, first!)
      yield* Effect.promise(() => pool.query(COPY_NEWEST, [others.map((credit) => JSON.stringify(credit))]))
    }
    return {}
  })

  const rows = Effect.gen(function* () {
    yield* Layer.build(Blockwatcher.layer({ storage, actions: [rowsAction()] }))
    const read = startClockWithServer(serverPid)
    // Runs may have ended while the rest of the runtime started.
    const timed = events - seen
    yield* handled
    const measured = read(timed)
    yield* Effect.promise(() => checkTotal(pool, "select count(*) as total from credits", events))
    return measured
  })

  const payments = Effect.gen(function* () {
    const go = yield* Deferred.make<void>()
    const config = { chain_id: CHAIN_ID, url: chainUrl, confirmations: 0, start: 1, max_block_range: 500 }
    yield* Layer.build(
      Blockwatcher.layer({
        storage,
        plugins: [evm.default],
        actions: [paymentsAction()],
        resources: { networks: [{ id: "chain", module: "evm-rpc", config }] },
        startAfter: Deferred.await(go),
      }),
    )
    const read = startClockWithServer(serverPid)
    yield* Deferred.succeed(go, undefined)
    yield* handled
    const measured = read(events)
    yield* Effect.promise(() => checkTotal(pool, "select sum(balance) as total from accounts", sumOfTransfers(events)))
    return measured
  })

  const chosen: Effects.Effect<object, unknown, Scope.Scope> = { fill, rows, payments, "payments in a loop": payments }[
    work
  ]
  const result = await chosen.pipe(
    Effect.scoped,
    Effect.provideService(References.MinimumLogLevel, "Warn"),
    Effect.runPromise,
  )
  await pool.end()
  return result
})
