/*
 * A receipt is valid only for the address that its message went to, and a mock's port differs from run to run. So the real
 * plugins keep one address, and are answered in place of the network.
 */
import { Egress, type HttpRequest, type SinkPlugin } from "blockwatcher/plugin"
import { Effect } from "effect"
import { CHATS, PAGERS } from "./resources.ts"

export type Destination = (typeof CHATS | typeof PAGERS)[number]

const inChat = (edited: unknown, parent?: unknown) => [
  edited !== undefined ? `edit ${edited}` : parent !== undefined ? `reply to ${parent}` : "post",
]

/** What a request does, and to which message or incident. The wording of messages may change. */
const EFFECTS: Record<Destination, (body: any, url: URL) => Array<string>> = {
  slack: ({ ts, thread_ts }) => inChat(ts, thread_ts),
  discord: (_, { pathname }) => inChat(/messages\/(\d+)/.exec(pathname)?.[1]),
  telegram: ({ message_id, reply_parameters }) => inChat(message_id, reply_parameters?.message_id),
  pagerduty: ({ event_action, dedup_key }) => [`${event_action} ${dedup_key}`],
  // It also gets open alerts again at any time, so only their ends count.
  alertmanager: (alerts: Array<any>) =>
    alerts.filter(({ annotations }) => annotations.resolution).map(({ labels }) => `end ${JSON.stringify(labels)}`),
}

/** The plugins of the destinations. Each chat numbers its messages from `firstId`. */
export const loadDestinations = Effect.fnUntraced(function* (firstId: number) {
  const names = [...CHATS, ...PAGERS]
  const seen = new Map(names.map((name) => [name, [] as Array<string>]))
  const load = async (name: Destination): Promise<SinkPlugin> => {
    const plugin: SinkPlugin = (await import(`blockwatcher/plugins/${name}`)).default
    let next = firstId
    const request = ({ url, body = "[]" }: HttpRequest) =>
      Effect.sync(() => {
        // No release up to 0.5.0 lists what a silence has held back. That list comes in its own time, so it is left out.
        const isList = String(body).includes("A silence held back")
        if (!isList) seen.get(name)!.push(...EFFECTS[name](JSON.parse(String(body)), new URL(url)))
        const id = isList ? 1_000_000 : next++
        const posted = { ok: true, channel: "C1", ts: `${id}`, id: `${id}`, result: { message_id: id } }
        return { status: 200, headers: {}, body: Buffer.from(JSON.stringify(posted)) }
      })
    const egress = Egress.of({ request, openSocket: () => Effect.die("a destination opened a socket") })
    return { ...plugin, make: (config) => Effect.provideService(plugin.make(config), Egress, egress) }
  }
  return {
    plugins: yield* Effect.promise(() => Promise.all(names.map(load))),
    /** What each was asked to do since the last call. */
    takeRequests: () =>
      Object.fromEntries(names.map((name) => [name, seen.get(name)!.splice(0)])) as Record<Destination, Array<string>>,
  }
})
