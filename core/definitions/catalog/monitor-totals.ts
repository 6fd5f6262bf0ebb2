import { Result } from "effect"
import type { ListUse } from "../../model/lists.ts"
import { asksForPayment } from "../../model/resource.ts"
import type { MonitorEntry } from "./monitor-table.ts"

const count = <Key>(counts: Map<Key, number>, key: Key, by: number): void => {
  const total = (counts.get(key) ?? 0) + by
  if (total === 0) counts.delete(key)
  else counts.set(key, total)
}

/** What the monitors of one network add up to. It follows each change, so that no question has to visit them all. */
export class MonitorTotals {
  all = 0
  enabled = 0
  /** The enabled monitors that do not compile, including the suspended ones. */
  readonly broken = new Set<MonitorEntry>()
  /** The enabled monitors with `payment`. For one that does not compile, its selector must tell. */
  readonly payments = new Set<MonitorEntry>()
  /** The disabled monitors whose payments follow lists. */
  readonly disabledPayments = new Set<MonitorEntry>()
  /** The monitors that use an extension. */
  readonly extended = new Set<MonitorEntry>()
  /** How many monitors reach each sink. */
  readonly sinks = new Map<string, number>()
  readonly sinksOfEnabled = new Map<string, number>()
  /** How many monitors have each `message` template. */
  readonly messages = new Map<string, number>()
  /**
   * The monitors that apply each check to each list's members. They are sets and not counts, because a monitor's `uses`
   * repeat as more is compiled.
   */
  readonly listChecks = new Map<string, Map<ListUse["check"], Set<MonitorEntry>>>()
  /** How many enabled payment monitors accept the payments to each list's members. */
  readonly listsOfRecipients = new Map<string, number>()

  /** Adds a monitor with its effective sinks, or takes it away. */
  count(entry: MonitorEntry, sinks: ReadonlyArray<string>, by: 1 | -1): void {
    this.all += by
    for (const sink of sinks) count(this.sinks, sink, by)
    const { message, enabled } = entry.stored.definition
    if (message != null) count(this.messages, message, by)
    for (const { list, check } of Result.getOrUndefined(entry.active)?.compiled.lists?.uses ?? []) {
      const checks = this.listChecks.get(list) ?? new Map<ListUse["check"], Set<MonitorEntry>>()
      const users = checks.get(check) ?? new Set()
      users[by === 1 ? "add" : "delete"](entry)
      if (users.size === 0) checks.delete(check)
      else checks.set(check, users)
      this.listChecks.set(list, checks)
    }
    for (const [list, parties] of Result.getOrUndefined(entry.active)?.compiled.lists?.parties ?? []) {
      if (enabled && parties === "recipients") count(this.listsOfRecipients, list, by)
    }
    if (entry.suspended ?? Result.getOrUndefined(entry.active)?.extensions?.length)
      this.extended[by === 1 ? "add" : "delete"](entry)
    if (!enabled && Result.getOrUndefined(entry.active)?.compiled.lists?.hasPayments)
      this.disabledPayments[by === 1 ? "add" : "delete"](entry)
    if (!enabled) return
    this.enabled += by
    for (const sink of sinks) count(this.sinksOfEnabled, sink, by)
    if (Result.isFailure(entry.active)) this.broken[by === 1 ? "add" : "delete"](entry)
    const hasPayment = Result.isSuccess(entry.active)
      ? entry.active.success.compiled.paymentId !== undefined
      : asksForPayment(entry.stored.definition)
    if (hasPayment) this.payments[by === 1 ? "add" : "delete"](entry)
  }
}
