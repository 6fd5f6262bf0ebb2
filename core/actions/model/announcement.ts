/* What a process tells the others of its actions. `subscriptions.ts` says what follows from all announcements together. */
import type { DeclaredConfirmations } from "../../model/confirmations.ts"

export interface AnnouncedAction {
  readonly name: string
  /** The event types in its `on`, sorted. Former monitors are not among them. */
  readonly types: ReadonlyArray<string>
  readonly confirmations?: DeclaredConfirmations | undefined
  /** Set if `confirmations` are 0 only by default. 0.13.0 and earlier releases did not announce it. */
  readonly omitsConfirmations?: boolean | undefined
  readonly formerly?: ReadonlyArray<string> | undefined
  /** Set for an `Action.whileStanding`. */
  readonly standing?: boolean | undefined
}

/** What a program declares about its releases, and about the other programs on its database. */
export interface DeployOptions {
  /**
   * The name of this program among those that share its database, such as "web" or "worker". Actions of two named services
   * both get each event. Without names, one may be the other renamed, so its deliveries are parked.
   *
   * To move an action to another service, keep its name. Add it to the new service, and then remove it from the old
   * one. Do not list it in `retired`, or a restart of the old service while the new one is down would end it. Rename it
   * in a separate release, with `formerly`, because two names in two services both get every event.
   *
   * One service can watch the chain while another runs the actions. Give `resources` only to the watcher, and start it
   * first on a new database. Give the network's plugin to both, because either can become the one that reads the
   * network. Check the faults of both, and point `reconcile --action` at the one that has the action.
   *
   * Keep the hosts' clocks within a minute of each other, or a running process can be taken for a dead one.
   */
  readonly service?: string | undefined
  /**
   * The names of actions that were dropped. Once no process runs such an action, it gets no more events, and its unfinished
   * deliveries are cancelled, or parked if they have called a provider. Nothing reverts what it has applied. The action of
   * another service ends only if that service had stopped before this process started.
   *
   * Waiting deliveries get ten minutes first, in case you roll back. To bring an action back, declare it again, and
   * remove its name from this list in every program. It does not get the events that it has missed.
   */
  readonly retired?: ReadonlyArray<string> | undefined
}

/** The part of an announcement that never changes. Only those of 0.10.0 lack `retired`. */
export interface Declaration extends DeployOptions {
  /** The process, as `makeHolder` names it. */
  readonly holder: string
  readonly startedAt: number
  /** How long deliveries wait for the process after it has stopped, in ms. */
  readonly timeoutMs: number
  /** The actions, sorted by name. */
  readonly actions: ReadonlyArray<AnnouncedAction>
  /**
   * The processes of other services that were running one of its retired names when it started. If one of them is killed
   * before its next renewal, nothing else shows that it was still alive then. 0.11.0 did not record them.
   */
  readonly spares?: ReadonlyArray<string>
}

export interface Announcement extends Declaration {
  /** Until when deliveries wait for the process, in ms since 1970. Each renewal moves this time. */
  readonly until: number
  /** A replaced process is a stopped one whose actions 0.10.0 has dropped. */
  readonly state: "running" | "stopped" | "replaced"
  /** When it has stopped in order, in ms since 1970. It is 0 if it was killed, or is of 0.10.0. */
  readonly stoppedAt?: number
}

/** The time between two renewals of an announcement, in ms: 30 s by default, and 15 s if deliveries wait for a minute. */
export const renewalMs = ({ timeoutMs }: Pick<Declaration, "timeoutMs">): number =>
  Math.min(Math.max(timeoutMs / 4, 250), 30_000)

/** When the process was to renew its announcement, in ms since 1970. */
export const renewalDue = ({ until, timeoutMs }: Pick<Announcement, "until" | "timeoutMs">): number => until - timeoutMs

/** When a process has last renewed its announcement, in ms since 1970. */
export const lastRenewal = (one: Announcement): number => Math.max(one.startedAt, renewalDue(one) - renewalMs(one))

/** The last time at which a process was certainly alive, in ms since 1970. For a running one, it is later than any other. */
export const lastSeen = (one: Announcement): number =>
  one.state === "running" ? Number.MAX_SAFE_INTEGER : Math.max(lastRenewal(one), (one.stoppedAt ?? 0) - 1)

/** Whether two processes have certainly run at the same time. */
export const haveOverlapped = (a: Announcement, b: Announcement): boolean =>
  lastSeen(a) >= b.startedAt && lastSeen(b) >= a.startedAt

const subscriptionsText = ({ actions }: Declaration): string =>
  JSON.stringify(actions.map(({ name, types }) => [name, types]))

/** Whether two processes have the same service, actions and event types, as after a restart. */
export const areAlike = (a: Declaration, b: Declaration): boolean =>
  a === b || (a.service === b.service && subscriptionsText(a) === subscriptionsText(b))

/** Whether a process runs, or has stopped so recently that it may be restarting. */
export const isCurrent = ({ state, until }: Announcement, now: number): boolean =>
  state === "running" || (state === "stopped" && until > now)
