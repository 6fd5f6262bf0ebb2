/*
 * Tells from the announcements of a database which actions get events, which names are one action, and which are retired.
 * An action outlasts its process. Only a later announcement that names it changes or ends it: a nightly job without `pay`
 * writes the same rows as a release that drops `pay`, so a missing name says nothing.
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

export interface Subscriptions {
  readonly announcements: ReadonlyArray<Announcement>
  /** The actions that get events, in the order of their announcements. */
  readonly actions: ReadonlyArray<ActionInForce>
  /** All names that `formerly` links to a name, including that name. */
  readonly namesOf: (name: string) => ReadonlyArray<string>
  /** The names that get no events, because they or another name of their action were retired. */
  readonly retired: ReadonlySet<string>
}

/**
 * Whether an announcement supersedes that of a stopped process. The later start decides, unless the earlier
 * process has outlasted it: a canary that ran from 10:00 to 10:05 says nothing about the worker that ran from 9:00 to 12:00.
 */
const supersedes = (later: Announcement, one: Announcement): boolean =>
  later.startedAt > one.startedAt &&
  one.state !== "running" &&
  (later.state === "running" || lastRenewal(one) <= Math.max(later.startedAt, renewalDue(later)))

const declaredBy = ({ actions }: Declaration): ReadonlyArray<string> => actions.map(({ name }) => name)

const formerNamesIn = ({ actions }: Declaration): ReadonlyArray<string> =>
  actions.flatMap(({ formerly = [] }) => formerly)

/** The names under which a process runs deliveries. */
const runBy = (one: Declaration): ReadonlyArray<string> => [...declaredBy(one), ...formerNamesIn(one)]

const namedBy = (one: Declaration): ReadonlyArray<string> => [...runBy(one), ...(one.retired ?? [])]

/** The names that `read` finds in the announcements which supersede this one. */
const saidSince = (one: Announcement, all: ReadonlyArray<Announcement>, read: typeof declaredBy): ReadonlySet<string> =>
  new Set(all.filter((later) => supersedes(later, one)).flatMap(read))

/**
 * The actions of an announcement whose `formerly` still holds, because no later announcement declares the same name. A
 * ledger's rows stay under its former names, so those hold until a later announcement runs them too. Listing one in
 * `retired` is not enough, because nothing would revert its credits.
 */
const renamedIn = (one: Announcement, all: ReadonlyArray<Announcement>): ReadonlyArray<AnnouncedAction> =>
  one.actions.filter(
    ({ name, formerly, standing }) =>
      formerly !== undefined &&
      (!saidSince(one, all, declaredBy).has(name) ||
        (standing === true && !saidSince(one, all, runBy).isSupersetOf(new Set(formerly)))),
  )

const linkNames = (all: ReadonlyArray<Announcement>): Subscriptions["namesOf"] => {
  const groups = new Map<string, ReadonlyArray<string>>()
  const namesOf = (name: string) => groups.get(name) ?? [name]
  for (const { name, formerly = [] } of all.flatMap((one) => renamedIn(one, all))) {
    const names = [...new Set([name, ...formerly].flatMap(namesOf))]
    for (const linked of names) groups.set(linked, names)
  }
  return namesOf
}

/** Whether two processes are of two named services. */
export const areTwoServices = ({ service: a }: Declaration, { service: b }: Declaration): boolean =>
  a !== undefined && b !== undefined && a !== b

/** Whether a process is of a named service, to which `other` does not belong. */
export const isOutsideServiceOf = (process: Declaration, other: Declaration): boolean =>
  process.service !== undefined && process.service !== other.service

/**
 * The names that the `retired` of one process ends in a stopped one. If `pay` moves from the service "web" to "worker", and
 * "web" retires it, a restart of the worker must not end it. So another service must have stopped before the retiring start.
 */
const retiredIn = (stopped: Announcement, retiring: Announcement): ReadonlyArray<string> => {
  const { retired = [], spares = [], startedAt } = retiring
  const hadStopped = lastSeen(stopped) < startedAt && !spares.includes(stopped.holder)
  return hadStopped || !isOutsideServiceOf(stopped, retiring) ? retired : []
}

/** The actions of other services that are running, although a process lists their names in `retired`. */
export const sparedBy = (retiring: Declaration, { actions }: Subscriptions): ReadonlyArray<ActionInForce> =>
  actions.filter(
    ({ name, process }) =>
      process.state === "running" && isOutsideServiceOf(process, retiring) && retiring.retired?.includes(name),
  )

/** The actions of a stopped process that no other announcement has ended or taken over. */
const actionsLeftBy = (one: Announcement, all: ReadonlyArray<Announcement>, namesOf: Subscriptions["namesOf"]) => {
  const later = all.filter((other) => supersedes(other, one))
  // An old pod that restarts during a rolling deploy starts last, but must not undo what the running release says.
  const running = all.filter((other) => other.state === "running" && !areTwoServices(other, one))
  const ended = new Set([...later, ...running].flatMap((other) => [...formerNamesIn(other), ...retiredIn(one, other)]))
  const hasLaterRelease = later.some(({ service }) => service === one.service)
  return one.actions.flatMap((action): ReadonlyArray<AnnouncedAction> => {
    const successors = later.flatMap((process) =>
      process.actions
        .filter(({ name }) => namesOf(name).includes(action.name))
        .map(({ types }) => ({ process, types })),
    )
    // An action has moved to another service only once its own service has started without it.
    const isTakenOver = successors.some(({ process }) => hasLaterRelease || !areTwoServices(process, one))
    if (ended.has(action.name) || isTakenOver) return []
    // Another service is no release of this one. If a nightly job's `mail` has one type, a worker's `mail` keeps its others.
    const types = action.types.filter((type) => !successors.some((successor) => successor.types.includes(type)))
    return types.length === 0 ? [] : [{ ...action, types }]
  })
}

export const subscriptionsOf = (all: ReadonlyArray<Announcement>): Subscriptions => {
  const namesOf = linkNames(all)
  const inForce = (process: Announcement): ReadonlyArray<AnnouncedAction> => {
    if (process.state === "stopped") return actionsLeftBy(process, all, namesOf)
    return process.state === "running" ? process.actions : []
  }
  const actions = all.flatMap((process) => inForce(process).map((action) => ({ ...action, process })))
  const listed = all.flatMap((one) => one.retired?.filter((name) => !saidSince(one, all, namedBy).has(name)) ?? [])
  const retired = new Set(listed.flatMap(namesOf)).difference(new Set(actions.flatMap(({ name }) => namesOf(name))))
  return { announcements: all, actions, namesOf, retired }
}

/** The actions in force that have this name, or had it. */
export const actionsNamed = ({ actions, namesOf }: Subscriptions, name: string): ReadonlyArray<ActionInForce> =>
  actions.filter((action) => namesOf(name).includes(action.name))

/** The running process that has an action, under any of its names. */
export const processRunning = (subscriptions: Subscriptions, name: string): Announcement | undefined =>
  actionsNamed(subscriptions, name).find(({ process }) => process.state === "running")?.process

/** Whether a name is known to be no former name of an action: it is retired, or has run beside it or in another service. */
export const isOtherAction = ({ announcements, retired }: Subscriptions, name: string, action: string): boolean => {
  const processesOf = (wanted: string) => announcements.filter((one) => declaredBy(one).includes(wanted))
  const own = processesOf(action)
  return (
    retired.has(name) || processesOf(name).some((one) => own.some((each) => each === one || areTwoServices(each, one)))
  )
}

/**
 * Whether a stopped process shows that its successor is only a restart beside a different process. If a web process and a
 * worker restart together, that keeps the web process from passing for a release that has dropped the worker's actions.
 */
const showsRestart = (one: Announcement, all: ReadonlyArray<Announcement>, now: number): boolean =>
  isCurrent(one, now) &&
  all.some((other) => haveOverlapped(other, one) && !areAlike(other, one)) &&
  !all.some((other) => other.state !== "running" && other.startedAt > one.startedAt && areAlike(other, one))

/** Whether an announcement can be deleted, because later ones name all that it does, and nothing else needs it. */
export const isObsolete = (one: Announcement, { announcements: all, actions }: Subscriptions, now: number): boolean =>
  one.state !== "running" &&
  saidSince(one, all, namedBy).isSupersetOf(new Set(namedBy(one))) &&
  !actions.some(({ process }) => process === one) &&
  renamedIn(one, all).length === 0 &&
  !showsRestart(one, all, now)
