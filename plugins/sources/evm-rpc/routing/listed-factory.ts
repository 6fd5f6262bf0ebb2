import type { Fields, FieldType, ListView, ListViews, SourceEvent } from "../../../../core/plugin/index.ts"
import { evmAddress } from "../../../shared/evm-address.ts"
import { describeCalls, type WatchedCalls } from "../selectors/call.ts"
import { describeEvents, type WatchedEvents } from "../selectors/event.ts"
import { factoryAt, listedArguments, type WatchedFactory } from "../selectors/factory.ts"
import { valueOfText } from "../selectors/keys.ts"
import type { WatchedState } from "../selectors/state.ts"
import type { Child, Factories } from "./factories.ts"
import { ENCODED } from "./log-events.ts"

/**
 * The factory of an interest that has lists in it. Each address that its list ever had is searched and followed as a
 * factory of its own, whatever the listed arguments are. The lists only decide which children count in a block.
 */
export class ListedFactory {
  readonly parts: ReadonlyArray<WatchedFactory>
  /** The fields of the interest's logs or calls. */
  readonly names: ReadonlyArray<string>
  readonly #factories: Factories
  readonly #byKey: ReadonlyMap<string, WatchedFactory>
  readonly #addresses: ListView | null
  /** The number of values that the list of addresses ever had. */
  readonly #size: number
  readonly #arguments: ReadonlyArray<{
    readonly name: string
    readonly kind: FieldType["kind"]
    readonly view: ListView
  }>

  constructor(watched: WatchedEvents | WatchedCalls | WatchedState, views: ListViews, factories: Factories) {
    const factory = watched.factory!
    const described =
      watched.kind === "state" ? null : watched.kind === "call" ? describeCalls(watched) : describeEvents(watched)
    this.names = [...Object.keys(described?.fields.fields ?? {}), ENCODED]
    this.#factories = factories
    this.#addresses = factory.list === null ? null : views({ list: factory.list })
    this.#arguments = listedArguments(factory).map(({ name, type, use }) => ({ name, ...type, view: views(use) }))
    const values = this.#addresses?.candidates(Infinity)
    // A value that was removed before the monitor was made may be no address.
    this.parts = values?.flatMap((value) => (evmAddress.parse(value) ? [factoryAt(factory, value)] : [])) ?? [factory]
    this.#byKey = new Map(this.parts.map((part) => [part.key, part]))
    this.#size = values?.length ?? 0
  }

  /** Whether its list of addresses has got a value that it never had before. */
  get hasGrown(): boolean {
    return this.#addresses?.candidates(this.#size) === null
  }

  /** Whether the lists hold the announcement of a child in a block. */
  holds({ announcement: [address, ...args] }: Child, block: number): boolean {
    return (
      (this.#addresses?.has(address!, block) ?? true) &&
      this.#arguments.every(({ view }, i) => view.has(args[i]!, block))
    )
  }

  /** The field `factory` of a child's events in a block; null if the child does not count there. */
  fieldOf(child: string, block: number): Fields | null {
    const origin = this.#factories
      .originsOf(child)
      .find((one) => one.block <= block && this.#byKey.has(one.by.key) && this.holds(one, block))
    if (origin === undefined) return null
    const [address, ...texts] = origin.announcement
    const args = this.#arguments.map(({ name, kind }, i) => [name, valueOfText(kind, texts[i]!)])
    return { address: address!, args: Object.fromEntries(args) }
  }
}

/** The factories that have lists, by the id of their interest. */
export type ListedFactories = ReadonlyMap<string, ListedFactory>

const split = (listed: ListedFactories, event: SourceEvent): ReadonlyArray<SourceEvent> => {
  if (!event.interests.some((id) => listed.has(id))) return [event]
  const { cursor, index, time } = event
  const seenBy = (interests: ReadonlyArray<string>, fields: () => Fields) => ({
    cursor,
    index,
    time,
    interests,
    fields,
  })
  // An interest is named once for each of its factories that announced the contract.
  const ids = [...new Set(event.interests)]
  let fields: Fields
  try {
    fields = event.fields()
  } catch {
    // It does not decode. The pipeline counts and reports that.
    return [seenBy(ids, () => event.fields())]
  }
  const own = ids.flatMap((id) => {
    const one = listed.get(id)
    const factory = one?.fieldOf((fields["address"] ?? fields["to"]) as string, cursor.primary)
    if (one === undefined || factory == null) return []
    // Copied by name, because the fields of a log are getters of its class.
    const all = {
      ...Object.fromEntries(one.names.map((name) => [name, fields[name] ?? null])),
      factory,
      get payment() {
        return fields["payment"] ?? null
      },
    }
    return [seenBy([id], () => all)]
  })
  const others = ids.filter((id) => !listed.has(id))
  return others.length === 0 ? own : [seenBy(others, () => fields), ...own]
}

/** Adds the field `factory` to the events of these interests, and drops those of children that do not count. */
export const withFactories = (listed: ListedFactories, events: ReadonlyArray<SourceEvent>) =>
  listed.size === 0 ? events : events.flatMap((event) => split(listed, event))
