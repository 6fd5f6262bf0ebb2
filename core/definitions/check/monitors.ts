/*
 * Checks and compiles a monitor, and decides whether an edit lets it keep running.
 *
 * A monitor's *match revision* covers what it matches, such as its selector, predicate and gate, but not its sinks, wording
 * or spelling. An enabled monitor whose match revision stays the same *continues*, and any other starts afresh. For example, a
 * monitor has run since block 100, and is edited at block 500. With another sink, its `effectiveFrom` stays at block 100.
 * With another predicate, that becomes null until its next batch.
 *
 * A stored monitor is *suspended* if it uses an extension of another plugin and does not compile, as when that plugin is lost.
 */
import { Result } from "effect"
import { oncePerObject } from "../../base/shared-values.ts"
import { MonitorLists } from "../../flow/lists/monitor-lists.ts"
import { loadSkipped, skippedOfMonitor } from "../../flow/pipeline/skipped.ts"
import { revisionOf } from "../../model/canonical.ts"
import { type Problem, problemsText } from "../../model/problem.ts"
import { MonitorDefinition } from "../../model/resource.ts"
import type { StoredMonitor } from "../../storage/stored.ts"
import type { MonitorEntry } from "../catalog/catalog.ts"
import { type NetworkSource, pluginOfNetwork } from "../catalog/network-plugin.ts"
import {
  compileMonitor,
  matchRevisionOf,
  type MonitorParts,
  monitorProblems,
  withSharedSelector,
} from "../compile/monitor.ts"
import { keptRevision } from "../compile/respelling.ts"
import { keptUnread } from "../consequences/unread-blocks.ts"
import { whichExist } from "../error.ts"
import { decodeDefinition } from "../input/decode-definition.ts"
import { type CheckContext, type Checked, fieldOf, type FutureNetworks } from "./context.ts"
import { missingPlugin } from "./networks-and-sinks.ts"
import { moduleProblems, peerProblems, readersOf } from "./peers.ts"
import { type FutureSinks, namedSinkProblems } from "./rules.ts"
import { messageFieldProblems } from "./wording.ts"

/** A monitor of the set, beside the stored one with its id. */
interface Edit {
  readonly definition: MonitorDefinition
  /** The compiled definition, or why it does not compile. */
  readonly active: MonitorEntry["active"]
  readonly matchRevision: string
  /** Undefined for a new monitor. */
  readonly before: MonitorEntry | undefined
}

/** Checks a monitor against the networks and sinks as they will be. */
export const checkMonitor = (
  context: CheckContext,
  networks: FutureNetworks,
  sinks: FutureSinks,
  input: unknown,
  messageProblems: ReadonlyArray<Problem> = [],
): Checked<MonitorEntry> => {
  const { catalog } = context
  const { definition, fields, problems: decodingProblems } = decodeDefinition(MonitorDefinition, input)
  const problems: Array<Problem> = [...decodingProblems, ...messageProblems, ...namedSinkProblems(input, sinks)]

  const { plugin, problem: networkProblem } = findPlugin(context, networks, fields.network)
  if (networkProblem !== undefined) problems.push(networkProblem)
  if (definition === null || plugin === undefined) {
    problems.push(...monitorProblems(plugin ?? null, partsOf(input, fields)))
    return Result.fail(problems)
  }

  const before = catalog.monitors.get(definition.id)
  const kept =
    before === undefined ? revisionOfTwin(context, definition) : keptRevision(plugin, before.stored, definition)
  const active = compileMonitor(plugin, definition, new MonitorLists(catalog.lists, definition.network), kept)
  const matchRevision = kept ?? Result.getOrUndefined(active)?.compiled.matchRevision ?? matchRevisionOf(definition)
  const edit: Edit = { definition, active, matchRevision, before }
  problems.push(...compileProblems(edit))
  // A hole in a message must neither keep a program from starting with its stored monitors, nor cost a watch an alarm.
  const isWordedAsBefore = matchesAsBefore(edit) && before?.stored.definition.message === definition.message
  if (messageProblems.length === 0 && !isWordedAsBefore && context.isDerived !== true)
    problems.push(...messageFieldProblems(plugin, definition))
  problems.push(...peerProblems({ active }, definition.network, networks))
  return problems.length > 0 ? Result.fail(problems) : Result.succeed(entryAfter(edit))
}

const revisionOfSpelling = oncePerObject((definition: MonitorDefinition) => matchRevisionOf(definition))

/** The match revisions that stored monitors have kept from an earlier spelling, by the revision of their present one. */
const keptRevisionsIn = oncePerObject(({ catalog }: CheckContext) => {
  const kept = new Map<string, string>()
  for (const { stored } of catalog.monitors.values()) {
    const spelled = revisionOfSpelling(stored.definition)
    if (spelled !== stored.matchRevision) kept.set(spelled, stored.matchRevision)
  }
  return kept
})

/** A new monitor shares the revision of a respelled one that is written alike, since equal revisions show a rename. */
const revisionOfTwin = (context: CheckContext, definition: MonitorDefinition): string | undefined => {
  const kept = keptRevisionsIn(context)
  return kept.size === 0 ? undefined : kept.get(matchRevisionOf(definition))
}

/**
 * The source plugin of a monitor's network, or why it has none. There is neither if the cause is reported elsewhere: the
 * monitor's `network` could not be decoded, or the network itself is refused for its module.
 */
const findPlugin = ({ catalog, plugins }: CheckContext, networks: FutureNetworks, id: string | undefined) => {
  if (id === undefined) return {}
  const source = networks.get(id)
  if (source === null) return {}
  if (source === undefined) {
    const state = catalog.deleting.has(id) ? "is being deleted" : `does not exist; ${whichExist([...networks.keys()])}`
    return { problem: { path: "network", message: `network "${id}" ${state}` } }
  }
  const plugin = pluginOfNetwork(plugins, source)
  if (plugin !== undefined) return { plugin }
  const { message } = missingPlugin(plugins, "source", source.module)
  return { problem: { path: "network", message: `network "${id}": ${message}` } }
}

/** The parts of a monitor that can be compiled even if other fields are invalid. */
const partsOf = (input: unknown, { selector, predicate = null }: Partial<MonitorDefinition>): MonitorParts => {
  const gate = fieldOf(input, "gate")
  const isGateObject = typeof gate === "object" && gate !== null
  return { selector: selector ?? null, predicate, gate: isGateObject ? { ...gate } : null }
}

const matchesAsBefore = ({ before, matchRevision }: Edit): boolean => before?.stored.matchRevision === matchRevision

/**
 * The suspension that a monitor keeps, if it may be stored although it does not compile. A lost plugin must not keep the
 * server from starting, or its monitor from being disabled. Enabling such a monitor is refused.
 */
const keptSuspension = (edit: Edit): MonitorEntry["suspended"] => {
  const { definition, active, before } = edit
  if (Result.isSuccess(active) || before === undefined || !matchesAsBefore(edit)) return undefined
  const isBeingEnabled = definition.enabled && !before.stored.definition.enabled
  return isBeingEnabled ? undefined : before.suspended
}

const compileProblems = (edit: Edit): ReadonlyArray<Problem> => {
  const { active } = edit
  if (Result.isFailure(active)) return keptSuspension(edit) ? [] : active.failure
  // A stored monitor with a tolerated mistake can still get other sinks, or be disabled.
  if (matchesAsBefore(edit)) return []
  return active.success.compiled.tolerated ?? []
}

/** The catalog's entry for a monitor that has passed its checks. */
const entryAfter = (edit: Edit): MonitorEntry => {
  const { definition, active, matchRevision, before } = edit
  // A monitor that was disabled has missed events, so it starts afresh.
  const continues = before !== undefined && matchesAsBefore(edit) && before.stored.definition.enabled
  const effectiveFrom = continues && definition.enabled ? before.effectiveFrom : null
  const skipped = before === undefined || continues ? [] : keptUnread(before, definition)
  const stored: StoredMonitor = {
    definition: withSharedSelector(definition),
    revision: revisionOf(definition),
    matchRevision,
    effectiveFrom,
    ...(skipped.length > 0 && { skipped }),
  }

  // The new compiled form takes over the record of the blocks that the monitor has not read.
  if (Result.isSuccess(active)) {
    const { compiled } = active.success
    if (skipped.length > 0) loadSkipped(compiled, skipped)
    if (continues && before.suspended) loadSkipped(compiled, skippedOfMonitor(before.suspended).skipped)
  }

  const keepsCompiledForm = continues && !before.suspended
  const suspended = keptSuspension(edit)
  return {
    stored,
    active: keepsCompiledForm ? before.active : active,
    ...(suspended && { suspended }),
    effectiveFrom,
    waitsFor: null,
    error: null,
  }
}

/**
 * Recompiles the stored monitors of a network that the set changes. All must fit if its module changes, or the form of
 * its addresses. Otherwise only those that did not compile are tried again, because the change may have fixed them.
 *
 * @param isInSet whether the set has a monitor with an id, which is then checked by `checkMonitor` instead
 */
export const recompileMonitors = (
  { catalog, plugins, deletedMonitors }: CheckContext,
  networkId: string,
  network: NetworkSource,
  isInSet: (monitorId: string) => boolean,
): { readonly recompiled: ReadonlyArray<MonitorEntry>; readonly problems: ReadonlyArray<Problem> } => {
  const plugin = pluginOfNetwork(plugins, network)
  const before = catalog.networks.get(networkId)?.definition
  const isSameModule = before?.module === network.module
  const hasOtherAddresses =
    isSameModule && network.config !== undefined && pluginOfNetwork(plugins, before)?.address !== plugin?.address
  const mustAllFit = !isSameModule || hasOtherAddresses
  const staysAsStored = (monitorId: string) => !isInSet(monitorId) && !deletedMonitors.has(monitorId)

  const recompiled: Array<MonitorEntry> = []
  const problems: Array<Problem> = []
  if (plugin !== undefined) {
    for (const entry of catalog.monitorsOf(networkId)) {
      const { definition } = entry.stored
      if (!staysAsStored(definition.id)) continue
      const isBroken = Result.isFailure(entry.active) && entry.suspended === undefined
      if (!mustAllFit && !isBroken) continue

      const active = compileMonitor(
        plugin,
        definition,
        new MonitorLists(catalog.lists, networkId),
        entry.stored.matchRevision,
      )
      if (Result.isSuccess(active)) {
        recompiled.push({ ...entry, active })
      } else {
        const message = `monitor "${definition.id}" does not fit it: ${problemsText(active.failure)}`
        problems.push({ path: hasOtherAddresses ? "config" : "module", message })
      }
    }
  }

  if (!isSameModule) {
    // Monitors of other networks may read this one, and need it to have the same module as their own.
    const readers = readersOf(catalog.monitors.values(), networkId)
    problems.push(...moduleProblems(readers.filter(staysAsStored)))
  }
  return { recompiled, problems }
}
