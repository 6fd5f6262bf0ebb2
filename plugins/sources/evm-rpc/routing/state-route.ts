import type { Interest } from "../../../../core/plugin/source.ts"
import type { StateRequest } from "../selectors/reads/request.ts"
import { MAX_MEMBERS, type Row } from "../selectors/each.ts"
import { requestsOf, type WatchedState } from "../selectors/state.ts"
import type { Children, Factories } from "./factories.ts"

type StateInterest = Omit<Interest<unknown>, "selector"> & { readonly watched: WatchedState }

/** An interest in state: its members at a block, and what to ask for each. */
export class StateRoute {
  readonly id: string
  readonly watched: WatchedState
  readonly mayMatch: StateInterest["mayMatch"]
  readonly #lists: StateInterest["lists"]
  readonly #children: Children | null
  /** Encoding the requests again would cost more than the rest of a sample. */
  readonly #requests = new Map<string, ReadonlyArray<StateRequest> | string>()

  constructor({ id, watched, mayMatch, lists }: StateInterest, factories: Factories) {
    this.id = id
    this.watched = watched
    this.mayMatch = mayMatch
    this.#lists = lists
    this.#children = watched.factory === null ? null : factories.of(watched.factory)
  }

  /** Oldest first. */
  membersAt(block: number): ReadonlyArray<Row> {
    const { list, rows } = this.watched
    if (list !== null)
      return this.#lists!({ list })
        .members(block)
        .map((key) => ({ key }))
    return this.#children?.list.flatMap((child) => (child.block <= block ? [{ key: child.address }] : [])) ?? rows
  }

  /** The member's request for each read, or why one of its values does not fit. */
  requestsOf(member: Row): ReadonlyArray<StateRequest> | string {
    if (this.#requests.size > 2 * MAX_MEMBERS) this.#requests.clear()
    const requests = this.#requests.get(member.key) ?? requestsOf(this.watched.reads, member)
    this.#requests.set(member.key, requests)
    return requests
  }
}
