import { Effect } from "effect"
import type { NetworkView, Storage } from "../../core/index.ts"
import { compareCursors, endOf, MAX_SECONDARY } from "../../core/model/cursor.ts"
import { DEFERRED } from "../../plugins/sources/evm-rpc/following/slow-reads/stored.ts"
import { graphqlData } from "./graphql.ts"
import { networkNow, type Runtime } from "./runtime.ts"
import { turns } from "./test-clock.ts"
import { waitFor, waitUntil } from "./wait.ts"

/** A network as both GraphQL and a runtime show it. */
export interface ShownNetwork {
  readonly state: string
  readonly error: string | null
  readonly inFlightEvents: number
  readonly checkpoint: { readonly cursor: { readonly primary: string | number; readonly secondary: number } } | null
}

const NETWORK = `query ($id: ID!) { network(id: $id) { state error inFlightEvents checkpoint { cursor { primary secondary } } } }`

/** The network as the server at `url` shows it now. */
export const networkAt = (url: string, id: string): Effect.Effect<ShownNetwork> =>
  Effect.promise(() => graphqlData<{ network: ShownNetwork }>(url, NETWORK, { id })).pipe(
    Effect.map(({ network }) => network),
  )

/** The last block that a network is finished with, whole; -1 before it has started. */
export const checkpointOf = ({ checkpoint }: Pick<ShownNetwork, "checkpoint">): number => {
  if (checkpoint === null) return -1
  const { primary, secondary } = checkpoint.cursor
  return secondary === MAX_SECONDARY ? Number(primary) : Number(primary) - 1
}

/** Waits until a network has finished a block, in a runtime of this process or in the server at a URL. */
export const waitForCheckpoint = (where: Runtime | string, id: string, block: number): Effect.Effect<ShownNetwork> => {
  const look: Effect.Effect<ShownNetwork> = typeof where === "string" ? networkAt(where, id) : networkNow(where, id)
  return waitFor(`the checkpoint of ${id} is at ${block}`, look, (network) => checkpointOf(network) >= block)
}

/** Like `waitForCheckpoint`, but events may still wait for their reads. */
export const waitForBlock = (
  runtime: Runtime,
  storage: Storage["Service"],
  id: string,
  block: number,
): Effect.Effect<void> => {
  const isRead = Effect.gen(function* () {
    if (checkpointOf(yield* networkNow(runtime, id)) >= block) return true
    const committed = (yield* storage.pipeline(id))?.committed
    if (committed == null || compareCursors(committed, endOf(block)) < 0) return false
    const records = yield* storage.records(id, { after: { key: DEFERRED, value: "" }, limit: 1 })
    return records[0]?.key === DEFERRED && (yield* storage.openSlots(id)).length === 0
  })
  return waitUntil(`${id} has read block ${block}`, Effect.orDie(isRead))
}

/** Waits until a network, by default `test`, is shown as the condition says. */
export const waitForNetwork = (
  runtime: Runtime,
  what: string,
  holds: (network: NetworkView) => boolean,
  id = "test",
): Effect.Effect<void> =>
  Effect.asVoid(waitFor(what, networkNow(runtime, id), (network) => network !== undefined && holds(network)))

export const waitForState = (runtime: Runtime, state: string, id = "test") =>
  waitForNetwork(runtime, `the network ${id} is ${state}`, (network) => network.state === state, id)

/** Waits until the checkpoint is exactly at the end of a block, also if it has to go back. */
export const waitForEnd = (runtime: Runtime, primary: number) =>
  waitForNetwork(
    runtime,
    `the checkpoint is at the end of ${primary}`,
    ({ checkpoint }) => checkpoint !== null && compareCursors(checkpoint.cursor, endOf(primary)) === 0,
  )

/** Waits until so many positions have unfinished matches (by default, any), and the workers have taken them up. */
export const waitForInFlight = (runtime: Runtime, count?: number) =>
  waitForNetwork(runtime, `${count ?? "some"} are in flight`, ({ inFlightEvents }) =>
    count === undefined ? inFlightEvents > 0 : inFlightEvents === count,
  ).pipe(Effect.andThen(turns(50)))
