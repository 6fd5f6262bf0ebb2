/* Says how each kind of difference is mended. No command that it names may credit a payment twice. */
import { Array as Arr, Struct } from "effect"
import { shellWord } from "../../../../core/base/for-server.ts"
import { isWithin } from "./chain.ts"
import { indexBy } from "./pairing.ts"
import type { Cause, Remedy } from "./report.ts"
import { rangesOf } from "./second-reading.ts"
import type { Setting } from "./setting.ts"
import { type Difference, differs, type Judged } from "./verdict.ts"

/** The advice for each cause, in the order in which to follow it. Reverts come first. */
const ADVICE: Readonly<Record<Cause, string>> = {
  dead_retraction:
    "The retractions of these credits were given up. Send them again. If you have discarded one, undo its row yourself.",
  not_reverted: "The action still holds these credits, although they have left the chain.",
  cannot_revert:
    "These credits have left the chain, but their source cannot prove that to a repair. Undo them yourself.",
  orphaned_row:
    "The blocks of these rows are not on this chain, and no retraction will come. Unless the rows are of another chain, undo them yourself.",
  disproved:
    "The chain has not made these payments. Undo their credits yourself, and replace a node that has reported them.",
  dead_letter: "These payments are dead letters. Remove the cause, and replay them.",
  failed: "The action has failed on these. Remove the cause, and retry them.",
  parked: "These deliveries are parked. The command `actions list --state parked` shows what each one waits for.",
  omitted:
    "A node omits these payments from its usual answers. A recheck leaves out pruned blocks, and those before a monitor's last edit. For these, replace that node and run reconcile again, which then prints a backfill.",
  not_applied: "The action has not applied these payments, or has lost them.",
  not_sent:
    "These payments have not reached the ledger. Leave out any that you or an earlier system have credited in another way.",
  unlisted:
    "These addresses were not in their list when they were paid. If the payments are deposits, first make sure that the list has the addresses. Leave out the payments to an address that you have retired.",
  before_first_credit:
    "These payments are older than their monitor and every credit, so a repair cannot tell whether an earlier system or an Action.make has credited them. First look each one up in your table, and enter those that it lacks yourself. Only then run these commands, which credit nothing, and only record that the ledger has the payments.",
  cannot_resend:
    "The ledger lacks these payments, but a backfill could repeat other credits or calls. Enter them yourself.",
  dropped:
    "The action has handled these payments, but your table has no rows for them. Check your export, and then enter them yourself.",
  doubled:
    "These payments are credited more than once. Check your table, and undo the surplus yourself. If two monitors book a debit and its credit, keep both.",
  wrong: "These rows differ from their payments. Correct them yourself.",
  undecided: "These could not be decided. Look each one up on the chain before you change the ledger.",
}

const ONLY_STORES =
  "This backfill only stores matches and runs no action, so it repeats nothing. The `actions repair` after it credits the payments, or prints other steps if it cannot rule out an earlier credit."

const THEN_BY_HAND =
  "For an Action.whileStanding, then record that with `actions repair ACTION ID --by-hand`, so that it does not revert them again."

/** What is added to the advice for one kind of ledger. */
const FURTHER_ADVICE: Readonly<Record<Setting["ledger"]["kind"], Partial<Record<Cause, string>>>> = {
  action: { cannot_revert: THEN_BY_HAND, disproved: THEN_BY_HAND, not_sent: ONLY_STORES, unlisted: ONLY_STORES },
  sink: { dropped: "A receiver that you have restored needs a backfill with --again instead." },
}

/** The most ids in one command, which keeps it within the limits of shells. */
const MAX_IDS = 100

/** The most blocks without a missing payment that one backfill reads between two. */
const MAX_GAP = 100

/**
 * Returns the test whether a monitor's backfill of a block could credit a payment twice at a sink. A backfill sends all
 * that the sink seems to lack, and after a rename the ledger has some of that under other ids.
 */
const makeRisks = ({ ledger, withPayments }: Setting, judged: ReadonlyArray<Judged>) => {
  const risks = indexBy(ledger.kind === "sink" ? judged : [], ({ payment, entry, verdict, isPaid }) =>
    (payment?.matches ?? []).map(({ match, monitor, block }, _, all) => {
      const countsOnce = all.every((one) => withPayments.has(one.monitor))
      const isSafe = entry
        ? entry.id === match || entry.id === payment!.id || (countsOnce && entry.facts?.paymentId != null)
        : isPaid !== false &&
          verdict.kind !== "undecided" &&
          (countsOnce || all.length === 1 || ("target" in verdict && verdict.target === match))
      return isSafe ? null : `${monitor} ${block}`
    }),
  )
  return (monitor: string, block: number): boolean => risks.has(`${monitor} ${block}`)
}

type IsRisky = ReturnType<typeof makeRisks>
type Words = ReadonlyArray<string | number>

const targetsOf = (all: ReadonlyArray<Difference>) => Arr.chunksOf(new Set(all.map(({ target }) => target!)), MAX_IDS)

/**
 * The backfills that find these matches. For an action they only store them, and a repair then applies the chosen ones,
 * because the sink `actions` would give every match of the blocks to every action.
 */
const backfillsOf = ({ ledger }: Setting, all: ReadonlyArray<Difference>, isRisky: IsRisky): ReadonlyArray<Words> =>
  [
    ...Map.groupBy(
      all.flatMap(({ toFind }) => toFind ?? []),
      ({ monitor }) => monitor,
    ),
  ].flatMap(([monitor, matches]) => {
    const joins = (last: number, next: number) =>
      next - last <= MAX_GAP && !Arr.range(last, next).some((block) => isRisky(monitor, block))
    return Arr.chunksOf(matches, ledger.kind === "sink" ? MAX_IDS : matches.length).flatMap((page) =>
      rangesOf(
        page.map(({ block }) => block),
        joins,
      ).map((range) => {
        const backfill = ["backfill", monitor, "--from", range.from, "--to", range.to]
        if (ledger.kind === "action") return backfill
        const chosen = page.flatMap(({ block, match }) => (isWithin(range, block) ? ["--send-match", match] : []))
        return [...backfill, "--sink", ledger.name, ...chosen]
      }),
    )
  })

const commandsOf = (
  setting: Setting,
  cause: Cause,
  all: ReadonlyArray<Difference>,
  isRisky: IsRisky,
): ReadonlyArray<Words> => {
  const { network, ledger } = setting
  switch (cause) {
    case "dead_retraction":
      return [["dead-letters", "offer-retractions", "--network", network, "--sink", ledger.name]]
    case "dead_letter":
      return targetsOf(all).map((ids) => ["dead-letters", "replay", ...ids])
    case "failed":
      return targetsOf(all).map((ids) => ["actions", "retry", ...ids])
    case "omitted":
      return rangesOf(
        all.map(({ toFind }) => toFind!.block),
        (last, next) => next === last + 1,
      ).map(({ from, to }) => ["recheck", "--network", network, "--from", from, "--to", to])
    case "not_reverted":
    case "not_applied":
    case "not_sent":
    case "unlisted": {
      const repairs =
        ledger.kind === "sink" ? [] : targetsOf(all).map((ids) => ["actions", "repair", ledger.name, ...ids])
      return [...backfillsOf(setting, all, isRisky), ...repairs]
    }
    case "before_first_credit": {
      const records = targetsOf(all).map((ids) => ["actions", "repair", ledger.name, ...ids, "--by-hand"])
      return [...backfillsOf(setting, all, isRisky), ...records]
    }
    default:
      return []
  }
}

const blockOf = ({ payment, entry }: Judged) => (entry ?? payment)!.block ?? 0

/** Returns the differences in the order of the chain, and the remedy for each of their causes. */
export const prescribe = (setting: Setting, judged: ReadonlyArray<Judged>) => {
  const isRisky = makeRisks(setting, judged)
  const differences = judged
    .filter(differs)
    .toSorted((a, b) => blockOf(a) - blockOf(b))
    .map((one): Judged<Difference> => {
      const { kind, toFind } = one.verdict
      return toFind && isRisky(toFind.monitor, toFind.block)
        ? { ...one, verdict: { kind, cause: "cannot_resend" } }
        : one
    })
  const byCause = Map.groupBy(
    differences.map(({ verdict }) => verdict),
    ({ cause }) => cause,
  )
  // The rest of a URL may hold a secret.
  const { origin, pathname } = new URL(setting.server.url)
  const url = setting.namesServer ? ["--url", origin + pathname] : []
  const lineOf = (words: Words) => ["blockwatcher", ...words, ...url].map((word) => shellWord(`${word}`)).join(" ")
  const remedies = Struct.keys(ADVICE)
    .filter((cause) => byCause.has(cause))
    .map((cause): Remedy => ({
      cause,
      advice: [ADVICE[cause], FURTHER_ADVICE[setting.ledger.kind][cause] ?? []].flat().join(" "),
      commands: commandsOf(setting, cause, byCause.get(cause)!, isRisky).map(lineOf),
    }))
  return { differences, remedies }
}
