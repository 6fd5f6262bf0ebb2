import { Result, type Schema } from "effect"
import { problemsText } from "../../../../../core/model/for-server.ts"
import { decodeConfig } from "../../../../../core/plugin/for-server.ts"
import { WebhookConfig } from "../../../../../plugins/sinks/webhook/config.ts"
import { AnyTrigger, type Message, type Secret, type Trigger, TRIGGERS, type TriggerType } from "./format.ts"
import { idOf, placeOf, plainValue, type Variables } from "./names.ts"
import type { Output } from "./output.ts"
import type { Source } from "./read.ts"
import {
  listVariables,
  mentionsIn,
  plainLine,
  printsAddresses,
  unknownVariables,
  webhookTemplate,
} from "./templates.ts"

/** The sink of a trigger. A destination's message moves to its monitors. */
export interface ImportedSink {
  readonly id: string
  readonly isDestination: boolean
  readonly message: Message
}

type Config<Type extends TriggerType> = Extract<Trigger, { readonly type: Type }>["config"]

/** The `url` of an email sink, which holds both the server and its login. */
const mailUrl = (config: Config<"email">, words: string, source: Source, variables: Variables): string => {
  const port = config.port ?? 465
  const isTls = port === 465 || port === 2465
  if (!isTls)
    source.notes.add(
      `Port ${port} now uses STARTTLS. If it expects TLS from the start, as before, change smtp:// to smtps:// in its URL.`,
    )
  const url = (login: string) => `${isTls ? "smtps" : "smtp"}://${login}${config.host.trim()}:${port}`
  const user = plainValue(config.username)
  const password = plainValue(config.password)
  if (user === null || password === null) {
    const [userPlace, passwordPlace] = [config.username, config.password].map((one) => placeOf(one, source.file))
    const comment = `${url("USER:PASSWORD@")}, with the user from ${userPlace} and the password from ${passwordPlace}, both percent-encoded`
    return variables.add(words, undefined, comment)
  }
  const login = [user, password].map((text) => encodeURIComponent(text.toWellFormed())).join(":")
  return variables.add(words, url(login === ":" ? "" : `${login}@`), `from ${source.name}`)
}

/** Why the receiver would not understand a request of the webhook sink, or null. */
const webhookObstacle = ({ method, secret, headers, payload_mode: mode }: Config<"webhook">): string | null => {
  if (mode?.toLowerCase() === "raw") return "its receiver expects the raw matches of OpenZeppelin Monitor"
  if ((method ?? "POST").toUpperCase() !== "POST") return "a webhook sink can only POST"
  if (secret !== undefined && secret !== null && plainValue(secret) !== "")
    return "its receiver checks the header X-Signature, and a webhook sink signs as Standard Webhooks does"
  const names = Object.fromEntries(Object.keys(headers ?? {}).map((name) => [name, "env:VALUE"]))
  const checked = decodeConfig(WebhookConfig, { url_secret: "env:URL", headers: names }, ["headers.*"])
  return Result.isFailure(checked) ? problemsText(checked.failure) : null
}

const configOf = (trigger: Trigger, id: string, source: Source, variables: Variables): object => {
  const words = (what: string) => `${trigger.type}_${what}_${id}`
  const reference = (secret: Secret, what: string) => variables.of(secret, words(what), source)
  switch (trigger.type) {
    case "slack":
      return { url: reference(trigger.config.slack_url, "url") }
    case "discord":
      return { url: reference(trigger.config.discord_url, "url") }
    case "telegram":
      if (trigger.config.disable_web_preview !== undefined) source.notes.add("config.disable_web_preview is left out.")
      return { token: reference(trigger.config.token, "token"), chat_id: `${trigger.config.chat_id}`.trim() }
    case "email": {
      const { sender: from, recipients: to } = trigger.config
      return { url: mailUrl(trigger.config, words("url"), source, variables), from, to }
    }
    case "webhook": {
      const headers = Object.entries(trigger.config.headers ?? {})
        .filter(([name, value]) => `${name}:${value}`.toLowerCase() !== "content-type:application/json")
        .map(([name, value]) => [name, value.trim() === "" ? "" : reference(value, name)])
      source.notes.add("The receiver also gets a title and body when a reorg removes a match.")
      return {
        url_secret: reference(trigger.config.url, "url"),
        headers: headers.length === 0 ? undefined : Object.fromEntries(headers),
        body_template: webhookTemplate(trigger.config.message ?? {}),
      }
    }
  }
}

/** Notes how a trigger's message changes. */
const noteMessage = (type: TriggerType, message: Message, { notes }: Source): void => {
  const note = (parts: ReadonlyArray<string>, text: string) => {
    if (parts.length > 0) notes.add(`${parts.join(", ")}: ${text}`)
  }
  note(unknownVariables(message), "left out of the message, as matches have no such field.")
  note(listVariables(message), "now the match's text, in place of a list of signatures and arguments.")
  if (type === "webhook") {
    if (printsAddresses(message)) notes.add("Addresses in the message now have a checksum. They were in lower case.")
    return
  }
  if ([message.title, message.body].some((text) => text && plainLine(text) !== text.trim()))
    notes.add("The message becomes one line without markup.")
  if (type !== "email")
    note(
      mentionsIn(message),
      "a mention notifies nobody from within a message. Put it into the sink's config.mention, under the monitor's severity.",
    )
}

const convert = (source: Source, trigger: Trigger, output: Output): ImportedSink | null => {
  const { notes } = source
  const obstacle = trigger.type === "webhook" ? webhookObstacle(trigger.config) : null
  if (obstacle !== null) {
    notes.add(`Left out: ${obstacle}. Adapt the receiver, and add a webhook sink.`)
    return null
  }
  const id = output.ids.sinks.take(idOf(source.key!, trigger.type))
  const isDestination = trigger.type !== "webhook"
  const message = trigger.config.message ?? {}
  noteMessage(trigger.type, message, source)
  if (trigger.config.retry_policy) notes.add("config.retry_policy is left out: sinks have their own retry policy.")
  const config = configOf(trigger, id, source, output.variables)
  output.add("sinks", source, {
    definition: { id, module: trigger.type, buffer: isDestination ? undefined : "DURABLE", config },
    header: [
      ...(trigger.name ? [`Its name was: ${trigger.name}`] : []),
      ...(isDestination ? ["Titles and messages are now part of the monitors."] : []),
    ],
  })
  return { id, isDestination, message }
}

const isKnown = (type: string): type is TriggerType => Object.hasOwn(TRIGGERS, type)

const read = (source: Source): Trigger | null => {
  const type = source.peek(AnyTrigger)?.trigger_type.trim().toLowerCase()
  if (type === undefined) return null
  if (isKnown(type)) {
    const decoded = source.decode<object>(TRIGGERS[type] as Schema.Codec<object, any>)
    return decoded && ({ ...decoded, type } as Trigger)
  }
  source.notes.add(
    type === "script"
      ? "Left out: the script expects the matches of OpenZeppelin Monitor. Adapt it, and add a script sink."
      : `Left out: the trigger_type "${type}" is not known.`,
  )
  return null
}

/** Converts the triggers. Returns the sink for each key, or null if its trigger is left out. */
export const importTriggers = (
  sources: ReadonlyArray<Source>,
  output: Output,
): ReadonlyMap<string, ImportedSink | null> => {
  const sinks = new Map<string, ImportedSink | null>()
  for (const source of sources) {
    if (source.key === null) continue
    if (sinks.has(source.key)) source.problems.push("another trigger has this key too; remove or rename one")
    const trigger = read(source)
    sinks.set(source.key, trigger && convert(source, trigger, output))
  }
  return sinks
}
