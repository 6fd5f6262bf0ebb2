import { once } from "node:events"
import { Effect, Stream } from "effect"
import { Client } from "pg"
import { Blockwatcher, defineNetwork, Feed, layerPostgres, type PayloadOf } from "../../core/index.ts"
import evmRpc, { evmEvent } from "../../plugins/sources/evm-rpc/index.ts"
import { CHAIN_ID, TOKEN } from "../generated-chain.ts"
import { ENTRIES, EVENTS, type TableTask } from "../table-job.ts"

/** Fills the table from `Feed.batches`, as a user would: one transaction for each batch, with one insert and the position. */
export interface TablesTask extends TableTask {
  readonly api: "effect" | "promises"
}

const { api, workload, chainUrl, databaseUrl } = JSON.parse(process.argv[2]!) as TablesTask

/** The parent reads this process's CPU time and memory before it lets it end. */
const released = once(process, "SIGTERM")

const network = defineNetwork({
  id: "chain",
  module: evmRpc,
  config: { chain_id: CHAIN_ID, url: chainUrl, confirmations: 0 },
})

const transfers = evmEvent({
  id: "transfers",
  network: network.id,
  address: TOKEN,
  event: `event ${EVENTS.transfers.signature}`,
  sinks: [],
})

const swaps = evmEvent({
  id: "swaps",
  network: network.id,
  address: TOKEN,
  event: `event ${EVENTS.swaps.signature}`,
  sinks: [],
})

interface Cursor {
  readonly primary: number
  readonly secondary: number
}

interface Match {
  readonly cursor: Cursor
  readonly event: PayloadOf<typeof transfers> | PayloadOf<typeof swaps>
}

/** What the table needs of a batch. */
interface Batch {
  readonly undo: Cursor | null
  readonly matches: ReadonlyArray<Match>
  readonly previous: string | null
  readonly position: string
}

const SAVE = "update progress set position = $1 where position is not distinct from $2"
const UNDO = `delete from "Entry" where (block, place) > ($1::bigint, $2::bigint)`
const INSERT = `insert into "Entry"
  select * from unnest($1::text[], $2::integer[], $3::integer[], $4::text[], $5::text[], $6::numeric[])`

const columnsOf = (matches: ReadonlyArray<Match>): Array<ReadonlyArray<unknown>> => [
  matches.map(({ event }) => `${event.block.number}-${event.log.index}`),
  matches.map(({ cursor }) => cursor.primary),
  matches.map(({ cursor }) => cursor.secondary),
  matches.map(({ event: { args } }) => ("from" in args ? args.from : args.sender)),
  matches.map(({ event: { args } }) => ("to" in args ? args.to : args.recipient)),
  matches.map(({ event: { args } }) => ("value" in args ? args.value : args.amount0)),
]

const client = new Client({ connectionString: databaseUrl })
await client.connect()
await client.query(`${ENTRIES}; create table progress (position text); insert into progress values (null)`)

/** An error ends the process, which rolls the transaction back. */
const write = async ({ undo, matches, previous, position }: Batch): Promise<void> => {
  await client.query("begin")
  const saved = await client.query(SAVE, [position, previous])
  if (saved.rowCount !== 1) throw new Error(`a batch follows ${previous}, which is not the saved position`)
  if (undo !== null) await client.query(UNDO, [undo.primary, undo.secondary])
  if (matches.length > 0) await client.query(INSERT, columnsOf(matches))
  await client.query("commit")
}

const monitors = [transfers, swaps].filter(({ id }) => id === workload)
const setup = { storage: layerPostgres({ url: databaseUrl }), resources: { networks: [network], monitors } }
const options = { from: 1, after: null, ifChanged: "rebuild" } as const

const withEffect = (): Promise<unknown> =>
  Feed.batches(monitors, options).pipe(
    Stream.takeUntil(({ live }) => live),
    Stream.runForEach((batch) => Effect.promise(() => write(batch))),
    Effect.andThen(Effect.promise(() => released)),
    Effect.provide(Blockwatcher.layer(setup)),
    Effect.runPromise,
  )

const withPromises = async (): Promise<void> => {
  const runtime = await Blockwatcher.start(setup)
  for await (const batch of runtime.feed.batches(monitors, options)) {
    await write(batch)
    if (batch.live) break
  }
  await released
  await runtime.stop()
}

await (api === "effect" ? withEffect() : withPromises())
await client.end()
