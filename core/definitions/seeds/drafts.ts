/*
 * A draft is a seed file that was never applied. It stops no unrelated edit of the other files, but only one that it may
 * complete, and that would harm a ledger alone.
 */
import { isDeepStrictEqual } from "node:util"
import { Effect, Result } from "effect"
import { NetworkDefinition } from "../../model/resource.ts"
import { decodeConfig } from "../../plugin/config/decode-config.ts"
import type { Plugins } from "../../plugin/registry.ts"
import type { Catalog } from "../catalog/catalog.ts"
import { shortensNetworkWait } from "../catalog/network-plugin.ts"
import { storedOf } from "../catalog/stored-definitions.ts"
import type { CheckedSet, CurrentDefinitions } from "../check/definitions.ts"
import { Conflict } from "../error.ts"
import { idOf } from "./check.ts"
import { type ReadOmitted, wordsOf } from "./left-out.ts"
import { mayNarrow } from "./narrowing.ts"
import type { Seed } from "./read.ts"
import { findShorterWaits } from "./shorter-waits.ts"

/** Whether a seed gives its stored sink another wait, or its stored network a longer one. */
const changesWait = (catalog: Catalog, plugins: Plugins["Service"], seed: Seed): boolean => {
  if (seed.kind === "sink")
    return !isDeepStrictEqual(seed.input["confirmations"] ?? 0, catalog.sinkWaits.get(idOf(seed)))
  if (seed.kind !== "network") return false
  const before = catalog.networks.get(idOf(seed))!.definition
  const after = Result.getOrElse(decodeConfig(NetworkDefinition, seed.input), () => before)
  // Leaving the seed out is a change from its wait to the stored one.
  return shortensNetworkWait(plugins, after, before)
}

/**
 * Fails if a set may depend on a draft. For example, the set lowers a network's confirmations to 0, and the draft gives the
 * ledger's sink its 12. Or the set takes a token from a monitor, and the draft has that token's new monitor.
 */
export const requireIndependent = (
  current: CurrentDefinitions,
  plugins: Plugins["Service"],
  set: CheckedSet,
  drafts: ReadonlyArray<ReadOmitted>,
): Effect.Effect<void, Conflict> => {
  if (drafts.length === 0) return Effect.void
  const { catalog } = current
  const isShorter = findShorterWaits(catalog, plugins, set).length > 0
  const mayFeedSink = set.monitors.length + set.routes.length + set.watches.length > 0
  const isNarrower = mayNarrow(catalog, set)
  const needed = drafts.find(({ kind, text, changed, hasProblems }) => {
    const mayTakeOver = ["monitor", "watch", "list"].includes(kind) && (hasProblems || changed.length > 0)
    if (isNarrower && mayTakeOver) return true
    if (kind === "list" || kind === "silence") return false
    const isStored = (id: string) => storedOf(current, kind, id) !== undefined
    const edits = changed.filter((seed) => isStored(idOf(seed)))
    const mayEdit = text === null || (hasProblems && wordsOf(text).values().some(isStored))
    const mayNameWait = text === null ? kind === "sink" || kind === "network" : text.includes("confirmations")
    const mayAddWait = (mayEdit && mayNameWait) || edits.some((seed) => changesWait(catalog, plugins, seed))
    return (isShorter && (mayEdit || edits.length > 0)) || (mayFeedSink && mayAddWait)
  })
  if (needed === undefined) return Effect.void
  return new Conflict({ reason: `without ${needed.path}, their changes could send matches early or lose them` })
}
