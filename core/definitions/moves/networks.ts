/* Which chain a network reads, and from where it reads on. */
import { Effect, Result, type Scope, Struct } from "effect"
import { revisionOf } from "../../model/canonical.ts"
import { compareCursors, type Cursor, minCursor } from "../../model/cursor.ts"
import type { NetworkDefinition } from "../../model/resource.ts"
import { decodeWithoutSecrets } from "../../plugin/config/plugin-config.ts"
import type { SourceError, SourceRefused } from "../../plugin/contract/error.ts"
import type { Source, SourcePlugin } from "../../plugin/contract/source.ts"
import type { Plugins } from "../../plugin/registry.ts"
import type { Storage } from "../../storage/storage.ts"
import type { SeedRecord } from "../../storage/stored.ts"
import type { CurrentDefinitions } from "../check-definitions.ts"
import { decodedConfigOf } from "../network-plugin.ts"
import { deletedNetworkRecord } from "./notes.ts"

export interface MoveParts extends CurrentDefinitions {
  readonly storage: Storage["Service"]
  readonly plugins: Plugins["Service"]
  readonly secondarySources: {
    readonly build: (network: NetworkDefinition) => Effect.Effect<Source<unknown>, SourceRefused, Scope.Scope>
  }
}

/** How long a change waits for one answer of a network's nodes. Other changes wait meanwhile. */
const NODE_TIMEOUT = "5 seconds"

/** Asks a source of a network that need not run. Returns null if there is no answer. */
const ask = <A>(
  { secondarySources }: MoveParts,
  network: NetworkDefinition,
  question: (source: Source<unknown>) => Effect.Effect<A | null, SourceError>,
): Effect.Effect<A | null> =>
  secondarySources.build(network).pipe(
    Effect.flatMap(question),
    Effect.scoped,
    Effect.timeout(NODE_TIMEOUT),
    Effect.catchCause(() => Effect.succeed(null)),
  )

const impliedChains = new WeakMap<NetworkDefinition, string | undefined>()

/**
 * Names the chain of a source without `chainOf` by its config apart from `start`. A source that cannot start at a given
 * number has none, because its cursors may only count what one network has received.
 */
const impliedChainOf = (plugin: SourcePlugin, network: NetworkDefinition): string | undefined => {
  if (!impliedChains.has(network)) {
    const rest = Struct.omit(network.config, ["start"])
    const canStart = plugin.resumable && Result.isSuccess(decodeWithoutSecrets(plugin, { ...rest, start: 1 }))
    impliedChains.set(network, canStart ? revisionOf(rest) : undefined)
  }
  return impliedChains.get(network)
}

/** The chain that a network's config names. It is null if only its nodes know, and undefined if its source has no chains. */
export const namedChainOf = (plugins: Plugins["Service"], network: NetworkDefinition): string | null | undefined => {
  const plugin = plugins.source(network.module)
  if (plugin?.chainOf === undefined) return plugin && impliedChainOf(plugin, network)
  return Result.getOrUndefined(Result.map(decodedConfigOf(plugin, network), plugin.chainOf))
}

export const mayBeOneChain = (a: string | null | undefined, b: string | null | undefined): boolean =>
  a !== undefined && b !== undefined && (a === null || b === null || a === b)

/** Whether two networks with different ids may read the same chain, as far as their configs tell. */
export const areSiblings = (plugins: Plugins["Service"], a: NetworkDefinition, b: NetworkDefinition): boolean =>
  a.id !== b.id && a.module === b.module && mayBeOneChain(namedChainOf(plugins, a), namedChainOf(plugins, b))

/** Like `namedChainOf`, but asks the nodes if the config names no chain. */
export const findChain = (parts: MoveParts, network: NetworkDefinition): Effect.Effect<string | null | undefined> => {
  const named = namedChainOf(parts.plugins, network)
  return named === null
    ? ask(parts, network, ({ chainOfNodes }) => chainOfNodes ?? Effect.succeed(null))
    : Effect.succeed(named)
}

export interface Position {
  /** The cursor after which the network reads on, or null if that is unknown. */
  readonly after: Cursor | null
  /** The cursor that it has stored. While that is null, it follows any change of `start`. */
  readonly stored: Cursor | null
  /** Whether `after` is unknown because its nodes did not answer. */
  readonly isUnanswered?: boolean
}

/**
 * Finds where a network reads on once its definition is stored.
 * @param needsFixedStart whether a start such as "latest" counts as unknown
 */
export const findPosition = Effect.fnUntraced(function* (
  parts: MoveParts,
  network: NetworkDefinition,
  needsFixedStart: boolean,
) {
  const { minted: stored = null, start = null } = (yield* parts.storage.pipeline(network.id)) ?? {}
  if (stored !== null && (start === null || compareCursors(start, stored) !== 0)) return { after: stored, stored }
  const answer = yield* ask(parts, network, (source) => {
    // Without `configuredStart`, a network keeps the start that it has stored.
    const cursor = source.configuredStart ? (source.configuredStart.cursor ?? null) : stored
    const asks = cursor === null && (!needsFixedStart || typeof network.config["start"] === "number")
    return Effect.all({ configured: asks ? source.start : Effect.succeed(cursor) })
  })
  if (answer === null) return { after: null, stored, isUnanswered: true }
  const { configured } = answer
  // A network that has read nothing since its start may still follow a changed one.
  return { after: configured && minCursor(configured, stored ?? configured), stored } satisfies Position
})

/** The notes that keep the chains of networks which are about to be deleted. The ranges of their matches stay stored. */
export const notesOfDeleted = Effect.fnUntraced(function* (parts: MoveParts, ids: Iterable<string>) {
  const records: Array<SeedRecord> = []
  for (const id of ids) {
    const network = parts.catalog.networks.get(id)?.definition
    const chain = network && (yield* findChain(parts, network))
    const readTo = chain === undefined ? null : (yield* parts.storage.pipeline(id))?.minted
    if (readTo != null) records.push(deletedNetworkRecord(id, { module: network!.module, chain: chain!, readTo }))
  }
  return records
})
