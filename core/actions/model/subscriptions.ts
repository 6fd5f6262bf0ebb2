/*
 * Decides which actions get events, from what the processes of one database have announced.
 *
 * Each process stores an *announcement*: its service, its actions with their event types and former names (`formerly`),
 * and the names that it retires. The announcement stays when the process stops, because withdrawals that arrive during a
 * restart must still be paid. A missing name proves nothing either: a nightly job without `pay` announces the same as a
 * release that has dropped `pay`. So an action stays *in force*, and gets events, until another announcement names it.
 *
 * `subscriptionsOf` takes three steps:
 *
 * 1. It links the names that `formerly` has joined, so that they count as one action (`linkNames`).
 * 2. It collects the actions in force: all those of running processes, and those of stopped processes that no other
 *    announcement has ended or taken over (`actionsLeftBy`).
 * 3. It finds the retired names. A name is never retired while its action is in force (`findRetired`).
 *
 * For example, a worker runs `pay`, `mail` and `audit` from 9:00 to 10:00. At 10:01, its next release starts with
 * `payout`, formerly `pay`, and retires `mail`. Now `pay` and `payout` are one action, and `mail` is retired. Nothing has
 * named `audit`, so it still gets events, and the first announcement cannot be deleted (`isObsolete`).
 */
import {
  type AnnouncedAction,
  type Announcement,
  areAlike,
  type Declaration,
  haveOverlapped,
  isCurrent,
  lastRenewal,
  lastSeen,
  renewalDue,
} from "./announcement.ts"

/** An action that gets events, as one process has declared it. */
export interface ActionInForce extends AnnouncedAction {
  readonly process: Announcement
}

/** What follows from all announcements of a database together. */
export interface Subscriptions {
  readonly announcements: ReadonlyArray<Announcement>
  /** The actions that get events, in the order of their announcements. An action appears once for each process. */
  readonly actions: ReadonlyArray<ActionInForce>
  /** All names that `formerly` links to a name, including that name. */
  readonly namesOf: (name: string) => ReadonlyArray<string>
  /** The names that get no events, because they or another name of their action were retired. */
  readonly retired: ReadonlySet<string>
}

type Announcements = ReadonlyArray<Announcement>
type Names = ReadonlyArray<string>
type NamesOf = Subscriptions["namesOf"]

/** The names that a process's actions have now. */
const declaredNames = ({ actions }: Declaration): Names => actions.map(({ name }) => name)

const formerNames = ({ actions }: Declaration): Names => actions.flatMap(({ formerly = [] }) => formerly)

/** The names under which a process runs deliveries. */
const runnableNames = (process: Declaration): Names => [...declaredNames(process), ...formerNames(process)]

/** The names that a process runs or retires. */
const mentionedNames = (process: Declaration): Names => [...runnableNames(process), ...(process.retired ?? [])]

/** Whether both processes name a service, and the two differ. A process without a service may belong to any. */
export const areTwoServices = ({ service: a }: Declaration, { service: b }: Declaration): boolean =>
  a !== undefined && b !== undefined && a !== b

/** Whether `process` names a service, and `other` names a different one or none. */
export const isOutsideServiceOf = (process: Declaration, other: Declaration): boolean =>
  process.service !== undefined && process.service !== other.service

/**
 * Whether `later` supersedes `earlier`, so that what it says about a name counts instead. Nothing supersedes a running
 * process. Otherwise the later start wins, unless the earlier process has outlasted it: a canary that ran from 10:00 to
 * 10:05 says nothing about the worker that ran from 9:00 to 12:00.
 */
const supersedes = (later: Announcement, earlier: Announcement): boolean => {
  if (earlier.state === "running" || later.startedAt <= earlier.startedAt) return false
  if (later.state === "running") return true
  // A process renews its announcement while it runs, so `later` had stopped by the first renewal that it missed.
  const laterStoppedBy = Math.max(later.startedAt, renewalDue(later))
  return lastRenewal(earlier) <= laterStoppedBy
}

/** The announcements that supersede that of a process. */
const successorsOf = (process: Announcement, all: Announcements): Announcements =>
  all.filter((other) => supersedes(other, process))

/** The names that `namesIn` finds in the announcements which supersede that of a process. */
const namesSince = (
  process: Announcement,
  all: Announcements,
  namesIn: (successor: Declaration) => Names,
): ReadonlySet<string> => new Set(successorsOf(process, all).flatMap(namesIn))

/**
 * Whether the `formerly` of a process's action still links its names. It ends when a successor declares the action again,
 * because that successor's own `formerly` counts then.
 *
 * A ledger (`Action.whileStanding`) is the exception. Its credits stay recorded under its former names, and without the
 * link nothing would revert them after a reorg. So its link lasts until successors run all those names too. Listing them
 * in `retired` is not enough.
 */
const isRenameInForce = (action: AnnouncedAction, process: Announcement, all: Announcements): boolean => {
  if (action.formerly === undefined) return false
  const isDeclaredAgain = namesSince(process, all, declaredNames).has(action.name)
  if (!isDeclaredAgain) return true
  const isLedger = action.standing === true
  if (!isLedger) return false
  const runBySuccessors = namesSince(process, all, runnableNames)
  return action.formerly.some((name) => !runBySuccessors.has(name))
}

/** The actions of a process whose `formerly` still links their names. */
const renamesInForce = (process: Announcement, all: Announcements): ReadonlyArray<AnnouncedAction> =>
  process.actions.filter((action) => isRenameInForce(action, process, all))

/** Groups the names that belong to one action. If `b` was formerly `a`, and `c` was formerly `b`, all three are one. */
const linkNames = (all: Announcements): NamesOf => {
  const groups = new Map<string, Names>()
  const namesOf = (name: string) => groups.get(name) ?? [name]
  const renames = all.flatMap((process) => renamesInForce(process, all))
  for (const { name, formerly = [] } of renames) {
    const merged = new Set([name, ...formerly].flatMap(namesOf))
    const group = [...merged]
    for (const member of group) groups.set(member, group)
  }
  return namesOf
}

/**
 * Whether the `retired` of one process applies to the actions of a stopped one. If the stopped process is outside the
 * retiring one's service, it must have stopped before that one started. Suppose `pay` moves from the service "web" to
 * "worker", and "web" retires it. A restart of the worker must not end `pay`.
 */
const canRetireActionsOf = (retiring: Announcement, stopped: Announcement): boolean => {
  if (!isOutsideServiceOf(stopped, retiring)) return true
  // A killed process was last seen at its last renewal, so the retiring one has recorded which it found running.
  const wasFoundRunning = retiring.spares?.includes(stopped.holder) ?? false
  return !wasFoundRunning && lastSeen(stopped) < retiring.startedAt
}

/**
 * The names that other processes have ended for a stopped one, by listing them in `formerly` or `retired`.
 *
 * Besides its successors, every running process that may be of the same service counts, even if it started earlier. An
 * old pod that restarts during a rolling deploy starts last, but must not undo what the running release says.
 */
const namesEndedFor = (stopped: Announcement, successors: Announcements, all: Announcements): ReadonlySet<string> => {
  const runningPeers = all.filter((other) => other.state === "running" && !areTwoServices(other, stopped))
  const ended = new Set<string>()
  for (const other of [...successors, ...runningPeers]) {
    for (const name of formerNames(other)) ended.add(name)
    if (!canRetireActionsOf(other, stopped)) continue
    for (const name of other.retired ?? []) ended.add(name)
  }
  return ended
}

/**
 * The event types that a stopped process's action still gets, once successors may have declared it under any of its names.
 *
 * - A successor that may be of the same service is a new release, and takes the action over whole.
 * - So does a successor of another service, once the action's own service has started again: the action has moved.
 * - Until then, another service takes over only the types that it lists. If a nightly job's `mail` has one type, the
 *   stopped worker's `mail` keeps its others.
 */
const typesLeftTo = (
  action: AnnouncedAction,
  stopped: Announcement,
  successors: Announcements,
  namesOf: NamesOf,
): ReadonlyArray<string> => {
  const hasServiceStartedAgain = successors.some(({ service }) => service === stopped.service)
  let types = action.types
  for (const successor of successors) {
    for (const declared of successor.actions) {
      const isSameAction = namesOf(declared.name).includes(action.name)
      if (!isSameAction) continue
      const takesOverWhole = hasServiceStartedAgain || !areTwoServices(successor, stopped)
      if (takesOverWhole) return []
      types = types.filter((type) => !declared.types.includes(type))
    }
  }
  return types
}

/** The actions of a stopped process that no other announcement has ended or taken over. */
const actionsLeftBy = (stopped: Announcement, all: Announcements, namesOf: NamesOf): ReadonlyArray<AnnouncedAction> => {
  const successors = successorsOf(stopped, all)
  const endedNames = namesEndedFor(stopped, successors, all)
  const left: Array<AnnouncedAction> = []
  for (const action of stopped.actions) {
    if (endedNames.has(action.name)) continue
    const types = typesLeftTo(action, stopped, successors, namesOf)
    if (types.length > 0) left.push({ ...action, types })
  }
  return left
}

/** The actions of one process that get events. */
const actionsInForce = (
  process: Announcement,
  all: Announcements,
  namesOf: NamesOf,
): ReadonlyArray<AnnouncedAction> => {
  switch (process.state) {
    case "running":
      return process.actions
    case "stopped":
      return actionsLeftBy(process, all, namesOf)
    case "replaced":
      // 0.10.0 has dropped this process's actions, and they stay dropped.
      return []
  }
}

/** The names that a process lists in `retired`, except those that a successor mentions, because it then decides. */
const retirementsInForce = (process: Announcement, all: Announcements): Names =>
  (process.retired ?? []).filter((name) => !namesSince(process, all, mentionedNames).has(name))

/** All names of the actions that some process retires, and that are in force under none of their names. */
const findRetired = (
  all: Announcements,
  inForce: ReadonlyArray<ActionInForce>,
  namesOf: NamesOf,
): ReadonlySet<string> => {
  const listed = all.flatMap((process) => retirementsInForce(process, all))
  const namesOfListed = new Set(listed.flatMap(namesOf))
  const namesInForce = new Set(inForce.flatMap(({ name }) => namesOf(name)))
  return namesOfListed.difference(namesInForce)
}

/** Works out the subscriptions from all announcements of a database. */
export const subscriptionsOf = (all: Announcements): Subscriptions => {
  const namesOf = linkNames(all)
  const actions: Array<ActionInForce> = []
  for (const process of all) {
    for (const action of actionsInForce(process, all, namesOf)) actions.push({ ...action, process })
  }
  const retired = findRetired(all, actions, namesOf)
  return { announcements: all, actions, namesOf, retired }
}

/** The actions in force that have this name, or one that is linked to it. */
export const actionsNamed = ({ actions, namesOf }: Subscriptions, name: string): ReadonlyArray<ActionInForce> =>
  actions.filter((action) => namesOf(name).includes(action.name))

/** The first running process that has an action, under any of its names. */
export const processRunning = (subscriptions: Subscriptions, name: string): Announcement | undefined =>
  actionsNamed(subscriptions, name).find(({ process }) => process.state === "running")?.process

/** The actions that other services are running, although `retiring` lists their names in `retired`. */
export const sparedBy = (retiring: Declaration, { actions }: Subscriptions): ReadonlyArray<ActionInForce> =>
  actions.filter(({ name, process }) => {
    const runsInOtherService = process.state === "running" && isOutsideServiceOf(process, retiring)
    return runsInOtherService && retiring.retired?.includes(name)
  })

/**
 * Whether `name` is known not to be an undeclared former name of `action`. That is so if it is retired, if one process
 * has declared both, or if two different services have declared them.
 */
export const isOtherAction = ({ announcements, retired }: Subscriptions, name: string, action: string): boolean => {
  if (retired.has(name)) return true
  const withName = announcements.filter((process) => declaredNames(process).includes(name))
  const withAction = announcements.filter((process) => declaredNames(process).includes(action))
  return withName.some((process) => withAction.some((other) => other === process || areTwoServices(other, process)))
}

/**
 * Whether a recently stopped process is needed as proof that it ran beside a different program. Suppose a web process and
 * a worker restart together, and the web process is back first. Its old announcement shows that it is only restarting,
 * and is not a new release of the worker, so `subscribers/routing.ts` need not park the worker's deliveries.
 *
 * Of several stopped processes with the same service, actions and types, only the last to start is needed.
 */
const provesRestart = (stopped: Announcement, all: Announcements, now: number): boolean => {
  const mayBeRestarting = isCurrent(stopped, now)
  if (!mayBeRestarting) return false
  const ranBesideOtherProgram = all.some((other) => haveOverlapped(other, stopped) && !areAlike(other, stopped))
  if (!ranBesideOtherProgram) return false
  const hasNewerProof = all.some(
    (other) => other.state !== "running" && other.startedAt > stopped.startedAt && areAlike(other, stopped),
  )
  return !hasNewerProof
}

/** Whether an announcement can be deleted, because its successors mention all its names, and nothing else needs it. */
export const isObsolete = (process: Announcement, subscriptions: Subscriptions, now: number): boolean => {
  if (process.state === "running") return false
  const all = subscriptions.announcements

  const mentionedBySuccessors = namesSince(process, all, mentionedNames)
  const hasLastWordOnName = mentionedNames(process).some((name) => !mentionedBySuccessors.has(name))
  if (hasLastWordOnName) return false

  const hasActionInForce = subscriptions.actions.some((action) => action.process === process)
  if (hasActionInForce) return false

  const linksNames = renamesInForce(process, all).length > 0
  if (linksNames) return false

  return !provesRestart(process, all, now)
}
