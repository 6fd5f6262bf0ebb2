/* Decides which actions of other processes get an event that this process stores, and how long actions wait. */
import { type ActionRelease, monitorOfType, type Recipient, type Routing } from "../../storage/events.ts"
import {
  type AnnouncedAction,
  type Announcement,
  areAlike,
  type Declaration,
  haveOverlapped,
} from "../model/announcement.ts"
import { type ActionInForce, areTwoServices, type Subscriptions } from "../model/subscriptions.ts"

/** An action with one of its types. */
interface Subscriber extends ActionInForce {
  readonly type: string
}

const monitorsOf = ({ types }: AnnouncedAction) => types.flatMap((type) => monitorOfType(type) ?? [])

/**
 * Whether two subscribers of one event are known to do different work: they are of two services, or one process has had both,
 * under any of their names. Within one service, or without any, that process must have run beside the releases that have
 * them now. If `pay` and `fee` stopped on Monday, and a release with only `pay` has started since, then `pay` may now charge
 * the fee too.
 */
const doDifferentWork = (a: Subscriber, b: Subscriber, { announcements, namesOf }: Subscriptions): boolean => {
  if (areTwoServices(a.process, b.process) && !namesOf(a.name).includes(b.name)) return true
  const has = ({ actions }: Announcement, { name, type }: Subscriber) =>
    actions.some((action) => namesOf(name).includes(action.name) && action.types.includes(type))
  const hasRunBeside = (one: Announcement, { process }: Subscriber) =>
    announcements.some((other) => haveOverlapped(one, other) && areAlike(other, process))
  return announcements
    .filter((one) => has(one, a) && has(one, b))
    .some((one) => a.process.service !== b.process.service || (hasRunBeside(one, a) && hasRunBeside(one, b)))
}

/**
 * Makes the routing of the process `own`. Each action gets an event under one of its names. Its delivery is parked unless it
 * does other work than each that runs before it, in the order of `subscriptions`.
 */
export const makeRouting = (own: Declaration, subscriptions: Subscriptions): Routing => {
  const { actions, namesOf } = subscriptions
  return {
    recipientsOf: (type, twins = []): ReadonlyArray<Recipient> => {
      const types = [...new Set([type, ...twins])].toSorted()
      const chosen: Array<Subscriber & { readonly isParked: boolean }> = []
      for (const action of actions) {
        for (const one of types.flatMap((each) => (action.types.includes(each) ? { ...action, type: each } : []))) {
          if (chosen.some((rival) => rival.type === one.type && namesOf(rival.name).includes(one.name))) continue
          const isParked = chosen.some((rival) => !rival.isParked && !doDifferentWork(rival, one, subscriptions))
          chosen.push({ ...one, isParked })
        }
      }
      return chosen
        .filter((one) => one.type === type && one.process.holder !== own.holder)
        .map(({ name, isParked }) => ({ action: name, type, isParked }))
    },
    monitors: () => [...new Set(actions.flatMap(monitorsOf))],
  }
}

/**
 * The releases whose confirmations apply, by each name of their action. That of a stopped process applies only if no running
 * one has all its monitors, so 12 that a deploy lowers to 6 end with the last old process.
 */
export const releasesAmong = ({
  actions,
  namesOf,
}: Subscriptions): ReadonlyMap<string, ReadonlyArray<ActionRelease>> => {
  const running = actions.filter(({ process }) => process.state === "running")
  const isServed = ({ name }: AnnouncedAction, monitor: string) =>
    running.some((one) => namesOf(name).includes(one.name) && monitorsOf(one).includes(monitor))
  const releases = actions
    .filter((one) => one.process.state === "running" || monitorsOf(one).some((monitor) => !isServed(one, monitor)))
    .flatMap((one) =>
      // Its other names get no new matches, but earlier ones may still wait under them.
      namesOf(one.name).map((name) => ({ ...one, name, monitors: name === one.name ? monitorsOf(one) : [] })),
    )
  return Map.groupBy(releases, ({ name }) => name)
}
