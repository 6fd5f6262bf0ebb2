import { Predicate, Record, Result, Struct } from "effect"
import { errorText } from "../../base/error-text.ts"
import { oncePerObject } from "../../base/shared-values.ts"
import type { MonitorLists } from "../../flow/lists/monitor-lists.ts"
import { revisionOf } from "../../model/canonical.ts"
import { eventRenderer, typedEventRenderer } from "../../model/event-json.ts"
import type { EventShape } from "../../model/fields.ts"
import { isAlertGate, observesMisses, windowOf } from "../../model/gate.ts"
import { matchIdDeriver } from "../../model/match-id.ts"
import { MATCHING_KEYS } from "../../model/matching-keys.ts"
import { optionalNamesIn } from "../../model/optional-fields.ts"
import { paymentIdReader } from "../../model/payment-id.ts"
import { firstProblems, type Problem, under } from "../../model/problem.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import { sharedJson, unshared } from "../../model/shared-json.ts"
import { Findings } from "../../flow/pipeline/findings.ts"
import type { ActiveMonitor } from "../../flow/pipeline/interest-versions.ts"
import { SkippedStatus } from "../../flow/pipeline/skipped.ts"
import { plottedIn } from "../../flow/pipeline/values/plotted.ts"
import { decodeSelector, type ExtendedSource } from "../../plugin/config/decode-selector.ts"
import type { SelectorDescription, SourcePlugin } from "../../plugin/contract/source.ts"
import { compileMayMatch, predicateSyntax } from "../../rules/predicate/predicate.ts"
import { resolveGate } from "../../rules/gates/resolve-gate.ts"
import { gateSyntax, sharedAlertProblems, timeProblems } from "./gate.ts"
import {
  compileExpressions,
  type Expressions,
  sharedExpressions,
  sharedMayMatch,
  sharedShape,
  type WrittenExpressions,
} from "./shared-shape.ts"
import { positionNoun, readsBlocks } from "../../model/position-noun.ts"

const without = (json: unknown, [key, ...rest]: ReadonlyArray<string>): unknown => {
  if (!Predicate.isObject(json) || !Object.hasOwn(json, key!)) return json
  const { [key!]: part, ...others } = json
  return rest.length === 0 ? others : { ...json, [key!]: without(part, rest) }
}

export const withoutWording = (selector: unknown, wordingKeys: ReadonlyArray<string> = []): unknown =>
  wordingKeys.reduce((json, path) => without(json, path.split(".")), selector)

/** The revision of the fields that decide what a monitor matches. Only a change to these resets `effectiveFrom`. */
export const matchRevisionOf = (definition: MonitorDefinition, wordingKeys: ReadonlyArray<string> = []): string =>
  revisionOf({
    ...Struct.pick(definition, MATCHING_KEYS),
    selector: withoutWording(definition.selector, wordingKeys),
    gate: definition.gate && resolveGate(definition.gate),
  })

/** The monitor as the catalog holds it: with one copy of what is large in equal selectors. */
export const withSharedSelector = (definition: MonitorDefinition): MonitorDefinition => ({
  ...definition,
  selector: Record.map(definition.selector, sharedJson),
})

/** The parts of a monitor that are compiled. Each is null if it is absent or invalid. */
export interface MonitorParts extends WrittenExpressions {
  readonly selector: MonitorDefinition["selector"] | null
}

interface ReadSelector {
  readonly selector: unknown
  readonly shape: EventShape & SelectorDescription
}

type Compiled<A> = Result.Result<A, ReadonlyArray<Problem>>

/** Decodes a selector, and asks the plugin for the shape of its events. */
export const readSelector = (
  plugin: ExtendedSource,
  written: MonitorDefinition["selector"],
): Compiled<ReadSelector> => {
  const selector = decodeSelector<unknown>(plugin, unshared(written))
  if (Result.isFailure(selector)) return Result.fail(under("selector", selector.failure))
  const description = plugin.describe(selector.success)
  if ("problems" in description) return Result.fail(under("selector", firstProblems(description.problems)))
  return Result.succeed({ selector: selector.success, shape: { ...description, address: plugin.address } })
}

const LATE_ABSENCE: Problem = {
  path: "gate.type",
  message:
    "absence needs its events on time, but these wait for another network; use the gate edge with a predicate for the " +
    "bad state, or move the monitor to that network",
}

/** The problems of expressions that were compiled for a valid selector. */
const expressionProblems = (
  plugin: SourcePlugin,
  { gate }: WrittenExpressions,
  { peers }: SelectorDescription,
  compiled: Expressions,
): ReadonlyArray<Problem> => [
  ...(Result.isFailure(compiled.predicate) ? compiled.predicate.failure : []),
  ...(gate === null ? [] : timeProblems(plugin, gate)),
  ...(gate?.type === "absence" && peers?.length ? [LATE_ABSENCE] : []),
  ...(Result.isFailure(compiled.gate) ? compiled.gate.failure : []),
]

/** Checks the expressions of a monitor without a valid selector, which allows little more than a syntax check. */
const syntaxProblems = (
  plugin: SourcePlugin | null,
  { predicate, gate }: WrittenExpressions,
): ReadonlyArray<Problem> => [
  ...under("predicate", predicate === null ? [] : predicateSyntax(predicate)),
  ...(plugin === null || gate === null ? [] : timeProblems(plugin, gate)),
  ...gateSyntax(gate ?? {}),
]

/** The problems of a monitor that is incomplete, or whose network has no usable plugin. */
export const monitorProblems = (plugin: SourcePlugin | null, parts: MonitorParts): ReadonlyArray<Problem> => {
  if (plugin === null || parts.selector === null) return syntaxProblems(plugin, parts)
  const read = readSelector(plugin, parts.selector)
  if (Result.isFailure(read)) return [...read.failure, ...syntaxProblems(plugin, parts)]
  const { shape } = read.success
  return expressionProblems(plugin, parts, shape, compileExpressions(parts, shape))
}

const rendererOf = oncePerObject(eventRenderer)
const typedRendererOf = oncePerObject(typedEventRenderer)

/**
 * Compiles a monitor against the plugin of its network, or returns all its problems.
 *
 * @param matchRevision that of the stored monitor, which may come from an earlier spelling (see respelling.ts)
 */
export const compileMonitor = (
  plugin: ExtendedSource,
  definition: MonitorDefinition,
  lists: MonitorLists,
  matchRevision?: string,
): Compiled<ActiveMonitor> => {
  const { id, network, predicate } = definition
  const gate = definition.gate && resolveGate(definition.gate)
  const written = { predicate, gate: gate && { ...definition.gate, ...gate } }
  const read = readSelector(plugin, definition.selector)
  if (Result.isFailure(read)) return Result.fail([...read.failure, ...syntaxProblems(plugin, written)])
  const { selector, shape: described } = read.success
  if (gate?.type === "absence") lists.countAdditionsEarly()
  // An alert follows its list's current members, so a removed one must not fire again.
  if (described.paymentId != null && (gate === null || !isAlertGate(gate)))
    lists.countPayments({ network, filters: plugin.paymentFiltersOf?.(selector) ?? [], setsAside: gate === null })
  for (const use of described.lists ?? []) lists.use({ ...use, path: `selector.${use.path}` })
  const sharing = {}
  const shape = sharedShape(described, sharing)
  const compiled = sharedExpressions(written, shape, lists, sharing)
  const problems = expressionProblems(plugin, written, described, compiled)
  if (problems.length > 0) return Result.fail(problems)
  const ids = Result.try(() => ({
    matchId: matchIdDeriver(shape, { network, monitor: id }),
    ...(described.paymentId != null && {
      paymentId: paymentIdReader(shape.fields, described.paymentId),
      paymentIdPath: described.paymentId,
    }),
  }))
  if (Result.isFailure(ids)) {
    const message = `the plugin ${plugin.name} describes it wrongly: ${errorText(ids.failure)}`
    return Result.fail([{ path: "selector", message }])
  }
  const test = Result.getOrThrow(compiled.predicate)
  const expressions = Result.getOrThrow(compiled.gate)
  const needsOnlyHits = predicate !== null && (gate === null || !observesMisses(gate))
  const isChain = readsBlocks(plugin, described.fields.fields)
  const usesLists = lists.uses.length > 0
  // Lists are unknown to the source, because they may change between the read of an event and its match.
  const mayHit = predicate === null ? undefined : sharedMayMatch(predicate, shape)
  return Result.succeed({
    selector,
    sharing,
    // Few monitors are scanned, so it is compiled at its first use.
    renderTyped: (fields) => typedRendererOf(shape)(fields),
    mayHit,
    mayMatch: needsOnlyHits ? mayHit : undefined,
    peers: described.peers?.map((use) => ({ ...use, path: `selector.${use.path}` })),
    ...(described.extensions && { extensions: described.extensions }),
    compiled: {
      id,
      matchRevision: matchRevision ?? matchRevisionOf(definition, described.wordingKeys),
      predicate: test,
      mayMatch: needsOnlyHits && usesLists ? compileMayMatch(predicate, { ...shape, listScope: lists }) : undefined,
      gate: gate === null ? null : { gate, windowMs: windowOf(gate), ...expressions },
      lists: usesLists ? lists : undefined,
      tolerated: [
        ...under("selector", described.tolerated ?? []),
        ...under("predicate", test?.tolerated ?? []),
        ...(expressions.tolerated ?? []),
        ...sharedAlertProblems(gate ?? {}, described),
      ],
      samples: described.samples,
      hasLookalikes: described.hasLookalikes,
      isDecodedBySelector: described.isDecodedBySelector,
      isResumable: plugin.resumable,
      isChain,
      ...(described.plotted !== undefined && {
        plotted: plottedIn(
          described.fields,
          described.plotted,
          plugin.address,
          withoutWording(definition.selector, described.wordingKeys),
        ),
      }),
      render: rendererOf(shape),
      optionalFields: () => optionalNamesIn(described.fields, gate?.type === "absence"),
      ...ids.success,
      findings: new Findings(),
      skipped: new SkippedStatus(positionNoun(isChain)),
    },
  })
}
