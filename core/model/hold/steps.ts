/* What an operator reads about a hold: in the fault `on_hold`, and from the commands `restore` and `release`. */
import { firstFew } from "../../base/text.ts"
import type { HoldCause, HoldRecord } from "./record.ts"

interface Waiting {
  readonly payouts: boolean
  readonly networks: ReadonlyArray<string>
}

const REASONS: Readonly<Record<HoldCause, string>> = {
  tables_replaced: "its tables are not the ones that it last used, as after pg_restore",
  event_store_replaced: "the tables of an event store are not the ones that it last used, as after pg_restore",
  left_open: "it was not stopped cleanly and has not been used for over 15 minutes, so it may be an old copy",
  restored: "it was restored from a backup",
  commits_lost: "it has lost commits in a failover",
  new_database: "it is new, so it does not know what a ledger has credited before",
}

/** A block's timestamp can be earlier than the server's clock, so a search for past payments begins this much earlier. */
const SINCE_MARGIN_MS = 60_000

const timeOf = (ms: number): string => new Date(ms).toISOString()

type Since = Pick<HoldRecord, "missingSince">

const timeOfLoss = ({ missingSince }: Since): string => (missingSince === null ? "the loss" : timeOf(missingSince))

const since = (record: Since): string => `since ${timeOfLoss(record)}`

/** Says what waits, why, and since when records may be missing. */
export const textOf = ({ cause, missingSince }: HoldRecord, { payouts, networks }: Waiting): string => {
  const ofNetworks = `${networks.length === 1 ? "network" : "the networks"} ${firstFew(networks, 10)}`
  const parts = [...(payouts ? ["payouts"] : []), ...(networks.length > 0 ? [ofNetworks] : [])]
  const verb = payouts || networks.length > 1 ? "wait" : "waits"
  const text = `${parts.join(" and ")} ${verb} for an operator, because the database is in doubt: ${REASONS[cause]}`
  if (cause === "new_database") return text
  return `${text}. Records may be missing since ${missingSince === null ? "an unknown time" : timeOf(missingSince)}`
}

const OTHER_WITHDRAWALS = "any withdrawals that do not go through this database's actions"
const PAUSE = `Until you have finished, pause ${OTHER_WITHDRAWALS}.`
const OTHERWISE_PAUSE = `Otherwise, pause ${OTHER_WITHDRAWALS} until you have finished.`

const NEW_GENERATION =
  "If it is an older copy, stop every process that uses it, and set BLOCKWATCHER_DATABASE_URL to it, with its ?schema= if it has one. " +
  "Run `blockwatcher backup FILE` and `blockwatcher restore --new-generation FILE`, and follow the steps that they print. " +
  "If your program's own tables did not go back too, restore that file into an empty schema or database instead."

const nothingLost = (example: string): string =>
  `If it has all the data that it last had, as after ${example}, run \`blockwatcher release --nothing-lost\`, and you are done.`

const repeatChanges = (record: HoldRecord): string => {
  const { missingSince, hasReadOn } = record
  const time =
    missingSince === null ? "an earlier time as `since`" : `\`since: "${timeOf(missingSince - SINCE_MARGIN_MS)}"\``
  return (
    `Repeat every change that you have made ${since(record)}, also in your own tables: networks, monitors, own wallets and deposit addresses. ` +
    (hasReadOn
      ? `Add each newer address, even one that you have retired again, and remove none yet. The networks have already read on without them, so add them with changeList, and pass ${time}.`
      : "Add each newer address, even one that you have retired again. Then remove all that you have retired.")
  )
}

const decideParked = ({ payouts }: Pick<Waiting, "payouts">): string =>
  `${payouts ? "Run" : "If a ledger is an action, run"} \`blockwatcher actions list --state parked\`, and decide on each delivery as its reason says. ` +
  (payouts
    ? "Cancel each payout, because a later step settles it, and leave alone the deliveries with the code held. "
    : "") +
  "Repeat this until the networks have caught up, and nothing new is parked. " +
  "A network has caught up once `blockwatcher status` shows it past the block that was its chain's newest when it resumed, which takes as long as its confirmations."

/** A payment can be mined before the time of the loss, and credited after it. */
const checkLedgers = (record: HoldRecord): ReadonlyArray<string> => [
  `Once the networks have caught up, check each ledger with \`blockwatcher reconcile\`, ${record.hasReadOn ? `from well before ${timeOfLoss(record)}` : "from the block that `restore` has printed"}. Pass --rows with an export of its table, and follow the advice.`,
  record.hasReadOn
    ? `Remove the addresses that you had retired ${since(record)}. Their late payments are credited now, so debit any that you had refunded or credited by hand.`
    : "Decide on the payments that `blockwatcher dead-letters list` shows as set aside, such as those to the addresses that you have just removed. Send each that you had credited before the loss, and discard each that you had refunded or discarded.",
]

/** Two databases are never saved at the same moment, and the runtime knows only the time of its own. */
const ifTablesAreOlder = ({ cause, missingSince }: HoldRecord): ReadonlyArray<string> =>
  cause === "restored" && missingSince !== null
    ? [
        `If you have restored your own tables to a time before ${timeOf(missingSince)}, go back to that time in each step, and begin \`reconcile\` well before it.`,
      ]
    : []

/** A held delivery can be a retried payout or a repeated request, so it says nothing about a withdrawal from before. */
const correctBooks = (record: HoldRecord): string =>
  `Ask your provider for its payouts ${record.cause === "event_store_replaced" ? "since the copy was made" : since(record)}, and for each withdrawal that your tables show as unfinished. Then correct your tables in one transaction. ` +
  "Each withdrawal that it has paid or accepted must be there under its ID, marked as paid and debited once. Never emit it again. " +
  `Reject and refund every other unfinished withdrawal from before ${timeOf(record.beganAt)}. ` +
  "Then cancel each held delivery of a withdrawal that your tables show as finished, or it is paid after the release."

const STATEMENT = "With that you state that the books are right, which the runtime cannot check."

/** What is left to do after a restore once the networks read, if no payouts wait. */
export const stepsAfterRelease = (record: HoldRecord): ReadonlyArray<string> => [
  decideParked({ payouts: false }),
  ...checkLedgers(record),
]

const stepsAfterLoss = (record: HoldRecord, waiting: Waiting, hasLedger: boolean): ReadonlyArray<string> => {
  const first = [PAUSE, ...ifTablesAreOlder(record)].join(" ")
  if (!waiting.payouts)
    return [
      first,
      repeatChanges(record),
      "Run `blockwatcher release`, which lets the networks read.",
      ...stepsAfterRelease(record),
    ]
  const beforeReading = [
    repeatChanges(record),
    "Run `blockwatcher release --reading`, which lets only the networks go on.",
  ]
  return [
    first,
    ...(waiting.networks.length > 0 ? beforeReading : []),
    ...(hasLedger && record.cause === "commits_lost" ? [repeatChanges(record)] : []),
    decideParked(waiting),
    ...(hasLedger ? checkLedgers(record) : []),
    correctBooks(record),
    `Run \`blockwatcher release\`. ${STATEMENT}`,
  ]
}

/** The steps that end a hold with this cause. */
export const stepsOf = (record: HoldRecord, waiting: Waiting, hasLedger: boolean): ReadonlyArray<string> => {
  switch (record.cause) {
    case "restored":
    case "commits_lost":
      return stepsAfterLoss(record, waiting, hasLedger)
    case "tables_replaced":
      return [nothingLost("a planned move"), OTHERWISE_PAUSE, NEW_GENERATION]
    case "left_open":
      return [nothingLost("a crash"), OTHERWISE_PAUSE, NEW_GENERATION]
    case "event_store_replaced":
      return [
        nothingLost("a planned move"),
        OTHERWISE_PAUSE,
        'If the event store is an older copy, follow "Only your own tables were restored" in the guide "Back up and restore". ' +
          "In short, cancel each payout of the copy in `blockwatcher actions list --state parked`, and enter the customers and addresses that it lacks. " +
          "Then run `blockwatcher actions repair ACTION` and `blockwatcher reconcile` for each ledger.",
        correctBooks(record),
        `Run \`blockwatcher release --nothing-lost\`. ${STATEMENT}`,
      ]
    case "new_database":
      return [
        "If the ledger is new too, as at a first start, run `blockwatcher release`, and you are done. Each network's start is fixed, so no payment is missed while it waits.",
        OTHERWISE_PAUSE,
        "If the ledger has credits, this is not its database. Stop the program, and point it at the right one, or restore a backup with `blockwatcher restore FILE`.",
        "If you have neither, list every address and own wallet, and run `blockwatcher release`. Then run `blockwatcher reconcile` from before the ledger's newest credit, with an export of its table in --rows, and follow the advice.",
      ]
  }
}

/** The steps as one text, for a remedy or a log line. */
export const asNumberedText = (steps: ReadonlyArray<string>): string =>
  steps.map((step, i) => `(${i + 1}) ${step}`).join(" ")
