/*
 * Refuses a start that may have renamed a ledger without `formerly`.
 *
 * A ledger (`Action.whileStanding`) records its credits under its name. Suppose `credit` has credited 100, and the next
 * release calls it `book`. If a reorg moves that payment, nothing reverts the credit, and `book` credits another 100.
 * A rename looks like one ledger being dropped and another being added, so the program has to say which it is.
 *
 * Only the actions are refused. The release's `resources` and seed files are already stored by then.
 */
import { Context, Effect } from "effect"
import { monitorOfType } from "../../storage/events.ts"
import { DefinitionInvalid } from "../error.ts"
import type { AnnouncedAction, Declaration } from "../model/announcement.ts"
import { type ActionInForce, areTwoServices, type Subscriptions } from "../model/subscriptions.ts"
import { deleteAnnouncement } from "../store/announcements.ts"
import { readAppliers } from "../store/applied.ts"
import { startFailed } from "../store/failure.ts"
import { readPastSubscribers } from "../store/known-actions.ts"
import type { Store } from "../store/store.ts"
import { RenamedMonitors } from "./former-monitors.ts"

/** Tells whether two monitors may read one chain. That is assumed of a monitor whose network is unknown. */
export const MayShareChain = Context.Reference<(a: string, b: string) => boolean>("blockwatcher/MayShareChain", {
  defaultValue: () => () => true,
})

const monitorsOf = ({ types }: AnnouncedAction) => types.flatMap((type) => monitorOfType(type) ?? [])

const isNamedAfterMonitor = (action: AnnouncedAction): boolean => monitorsOf(action).includes(action.name)

/**
 * Whether an action may be of an earlier release of this program. If only one of the two names a service, that is
 * either its first release with a name, or a second program, which starts beside a running one.
 */
const mayBeEarlierRelease = ({ process }: ActionInForce, own: Declaration): boolean =>
  process.service === own.service || (!areTwoServices(process, own) && process.state !== "running")

/** The actions in force that a program neither has, nor renames, nor retires. */
const missingFrom = (own: Declaration, { actions, namesOf }: Subscriptions): ReadonlyArray<ActionInForce> => {
  const mentioned = new Set([...own.actions.map(({ name }) => name), ...(own.retired ?? [])].flatMap(namesOf))
  return actions.filter((action) => !mentioned.has(action.name) && mayBeEarlierRelease(action, own))
}

const adviceOn = (missing: string): string =>
  `is a new ledger, and the ledger "${missing}", which has credits, is missing; if you have renamed it, add ` +
  `formerly: ["${missing}"], or a payment that is mined again is credited twice; if you have dropped it, list it in ` +
  "retired; if it is another program's, give each program its own service"

/**
 * Fails if a program has a ledger that has never run, and lacks one with credits on the same chain. It must run before
 * the program's actions are marked as known, or a second start would pass.
 */
export const refuseRenamedLedgers = Effect.fnUntraced(
  function* (own: Declaration, subscriptions: Subscriptions, runtime: Store, written: Store) {
    const ledgers = own.actions.filter(({ standing }) => standing)
    const missing = missingFrom(own, subscriptions)
    if (ledgers.length === 0 || missing.length === 0) return
    const { namesOf } = subscriptions
    const renamedMonitors = yield* RenamedMonitors
    const mayShareChain = yield* MayShareChain
    const appliers = new Set(yield* written.read("read applied matches", readAppliers))
    const past = yield* runtime.read("read past subscriptions", readPastSubscribers)

    const hasCredits = (name: string) => namesOf(name).some((one) => appliers.has(one))
    const hasRun = (name: string) => hasCredits(name) || past.some(({ action }) => namesOf(name).includes(action))
    // A ledger that is named after its monitor is renamed with it, at this start or at an earlier one.
    const followers = ledgers.filter(isNamedAfterMonitor).map(({ name }) => name)
    const followedNames = new Set([
      ...followers.flatMap((name) => renamedMonitors.get(name) ?? []),
      ...past.flatMap(({ action, monitor }) => (followers.includes(action) ? monitor : [])),
    ])
    const abandoned = missing.filter(({ name }) => hasCredits(name) && !followedNames.has(name))
    const added = ledgers.filter(
      ({ name }) => !hasRun(name) && !(followers.includes(name) && renamedMonitors.has(name)),
    )
    const problems = added.flatMap((ledger) => {
      const old = abandoned.find((other) =>
        monitorsOf(other).some((a) => monitorsOf(ledger).some((b) => mayShareChain(a, b))),
      )
      return old === undefined ? [] : [{ path: ledger.name, message: adviceOn(old.name) }]
    })
    if (problems.length === 0) return

    // The runtime has announced the new ledger already, which would keep getting deliveries that nobody runs.
    yield* runtime.write("withdraw the actions", (session) =>
      deleteAnnouncement(session, own.holder, Number.MAX_SAFE_INTEGER),
    )
    return yield* new DefinitionInvalid({ what: "the set of actions", problems })
  },
  Effect.catchTag("StoreFailed", (failure) => Effect.fail(startFailed(failure))),
)
