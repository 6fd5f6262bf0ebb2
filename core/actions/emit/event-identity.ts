import { hash, randomUUID } from "node:crypto"
import { Effect } from "effect"
import type { EventKey } from "../define/event-type.ts"
import { EmitRefused } from "../error.ts"
import { asUuid } from "../model/keys.ts"
import type { NewEvent } from "../store/outbox.ts"
import type { Store } from "../store/store.ts"

const describeKey = (key: unknown): string => (key === "" ? "empty" : key === null ? "null" : `of type ${typeof key}`)

/** What is wrong with the options of a key, if anything. */
const problemOf = ({ key, samePayload = false }: EventKey): string | undefined => {
  if (typeof samePayload !== "boolean") return "its option samePayload must be true or false"
  if (key === undefined)
    return samePayload ? "its option samePayload needs a key, such as the id of the request" : undefined
  if (typeof key === "string" && key !== "") return undefined
  return `its key must be a string that is not empty, such as the id of the request, but it is ${describeKey(key)}`
}

/**
 * The ids of the events that tests emit, as a pattern of SQL's `like`. So an event says who made it, even if its test was
 * killed. The ends stay random, because programs shorten ids.
 */
export const TEST_EVENT_IDS = "%-7e57-47e5-b7e5-%"

const marked = (id: string, testId: string): string =>
  testId === "" ? id : TEST_EVENT_IDS.replace("%", id.slice(0, 8)).replace("%", id.slice(-12))

/**
 * Gives a new event its id. That of a keyed event is a hash, so a repeat knows it without a lookup, and no database sees
 * the key's text. The hash must never change, or every earlier request could be paid again.
 */
export const identifyEvent = (
  { testId = "" }: Store,
  type: string,
  tenant: string | null,
  options: EventKey,
  samePayloadByDefault = false,
): Effect.Effect<Pick<NewEvent, "id" | "isKeyed" | "needsSamePayload">, EmitRefused> => {
  const reason = problemOf(options)
  if (reason !== undefined) return Effect.fail(new EmitRefused({ type, reason }))
  const { key, samePayload: needsSamePayload = samePayloadByDefault } = options
  if (key === undefined)
    return Effect.sync(() => ({ id: marked(randomUUID(), testId), isKeyed: false, needsSamePayload }))
  const digits = hash("sha256", JSON.stringify([type, tenant, testId + key]), "hex")
  // Programs may rely on ids being UUIDs of version 4.
  return Effect.succeed({ id: marked(asUuid(digits), testId), isKeyed: true, needsSamePayload })
}

/** Gives a keyed event that reaches nobody another id. It is still stored once, but leaves its key to a repeat that is heard. */
export const asUnheard = (event: NewEvent): NewEvent =>
  event.isKeyed ? { ...event, id: asUuid(hash("sha256", `${event.id} unheard`, "hex")) } : event
