import type { PrimaryRange } from "../../model/ranges.ts"
import { counted } from "../../base/format.ts"
import { backfillAdvice } from "../../runtime/network/rewind-command.ts"

/** Why a rewind would leave sinks with other matches than they have now, or park deliveries to actions. */
export type RewindCause = keyof typeof WORDINGS

/** One way in which a rewind would change what sinks have, in the primaries (blocks) `from` to `to`. */
export interface RewindWarning extends PrimaryRange {
  readonly cause: RewindCause
  readonly monitor: string
  /** The sinks concerned. Empty if it concerns only the feed. */
  readonly sinks: ReadonlyArray<string>
  /** How many matches it concerns, for each of the sinks. Null if that is unknown. */
  readonly matches: number | null
  readonly text: string
}

/** What a rewind would do. */
export interface RewindPreview {
  /** How many stored matches are after the cursor. */
  readonly retracted: number
  /** What would change for sinks. Empty if every match returns to the same sinks and repeats no call, as long as the chain is the same. */
  readonly warnings: ReadonlyArray<RewindWarning>
}

export type Finding = Omit<RewindWarning, "text">

type Wording = (matches: string, sinks: string) => string

const lost =
  (fact: string): Wording =>
  (matches, sinks) =>
    `${fact}: ${matches} will be retracted from ${sinks}, and will not be sent again`

const WORDINGS = {
  MONITOR_DELETED: lost("was deleted"),
  MONITOR_DISABLED: lost("is disabled"),
  MONITOR_MOVED: lost("now watches another network"),
  MONITOR_INVALID: lost("cannot run"),
  MONITOR_EDITED: (matches, sinks) =>
    `has another selector, predicate or gate now: ${matches} will be retracted from ${sinks}, and only what it still matches will be sent again`,
  SINK_REMOVED: (matches, sinks) =>
    `does not send to ${sinks} now: ${matches} will be retracted there, and will not be sent again`,
  SINK_ADDED: (matches, sinks) => `will send ${matches} to ${sinks} for the first time`,
  BEFORE_EFFECTIVE_FROM: (matches, sinks) =>
    `will also read blocks from before it took effect: ${matches} will be sent to ${sinks}`,
  LIST_GREW: (matches, sinks) =>
    `uses a list that has grown since these blocks were read: ${matches} will be sent to ${sinks}, including new ones for the added values`,
  NOT_STORED: (matches, sinks) =>
    `has matches that are no longer stored: ${matches} cannot be retracted, so ${sinks} may get them twice, or keep orphaned ones, which the command \`reconcile\` finds`,
  CALLS_REPEATED: (matches, sinks) =>
    `reaches actions, and an action calls a provider: ${matches} will be retracted and may reach ${sinks} again, and their payouts without a key are then parked until you retry or cancel them`,
} satisfies Record<string, Wording>

const SET_ASIDE =
  "payments that no monitor selects any more will be set aside as dead letters, for you to replay or discard"

/** The wordings for a monitor whose former definition reads the blocks again. */
const PAYMENT_WORDINGS: Partial<Record<RewindCause, Wording>> = {
  MONITOR_DELETED: (matches, sinks) => `was deleted: ${matches} will be retracted from ${sinks}, and ${SET_ASIDE}`,
  MONITOR_EDITED: (matches, sinks) => `${WORDINGS.MONITOR_EDITED(matches, sinks)}, while ${SET_ASIDE}`,
}

const worded = (finding: Finding, settingAside: ReadonlySet<string>): RewindWarning => {
  const { cause, monitor, sinks, matches, from, to } = finding
  const blocks = from === to ? `block ${from}` : `blocks ${from} to ${to}`
  const what = `${matches === null ? "the matches" : counted(matches, "match", "matches")} of ${blocks}`
  const whom = sinks.length === 0 ? "the feed" : `${sinks.length === 1 ? "sink" : "sinks"} ${sinks.join(", ")}`
  const wording = (settingAside.has(monitor) ? PAYMENT_WORDINGS[cause] : undefined) ?? WORDINGS[cause]
  return { ...finding, text: `monitor ${monitor} ${wording(what, whom)}` }
}

/**
 * Joins the findings that differ only in their sinks, and orders them by monitor.
 *
 * @param settingAside the monitors that have a former definition which sets payments aside
 */
export const toWarnings = (
  findings: ReadonlyArray<Finding>,
  settingAside: ReadonlySet<string>,
): ReadonlyArray<RewindWarning> =>
  [
    ...Map.groupBy(findings, ({ monitor, cause, matches, from, to }) =>
      [monitor, cause, matches, from, to].join(),
    ).values(),
  ]
    .map((same) => worded({ ...same[0]!, sinks: same.flatMap(({ sinks }) => sinks).toSorted() }, settingAside))
    .toSorted((a, b) => a.monitor.localeCompare(b.monitor, "en"))

/** The most warnings that one text has. A network may have thousands of monitors. */
const MAX_SHOWN = 10

/** What a rewind to `to` says in its result and in the log, or null if its preview has no warning. */
export const warningOfRewind = (network: string, to: number, { warnings }: RewindPreview): string | null => {
  if (warnings.length === 0) return null
  const shown = warnings.slice(0, MAX_SHOWN)
  const hidden = warnings.length - shown.length
  return [
    `network ${network} is rewound to ${to}`,
    ...shown.map(({ text }) => text),
    ...(hidden > 0 ? [`and ${counted(hidden, "more warning")}`] : []),
    "check what was credited and paid for these blocks, and ask previewRewind before the next rewind",
    backfillAdvice("blockwatcher", to),
  ].join("; ")
}

export const warningWithoutPreview = (network: string, to: number, failure: string): string =>
  `network ${network} is rewound to ${to} without a preview, which has failed: ${failure}; ` +
  "check what was credited and paid for these blocks"
