import { Schema } from "effect"

/* The files of OpenZeppelin Monitor, as its documentation describes them. */

const optional = <S extends Schema.Top>(schema: S) => Schema.optionalKey(Schema.NullOr(schema))

/** A key that is known, but whose value is not imported. */
const unused = Schema.optionalKey(Schema.Unknown)

const matching = (pattern: RegExp, expected: string) => Schema.String.check(Schema.isPattern(pattern, { expected }))

const inAnyCase = (...words: ReadonlyArray<string>) =>
  matching(new RegExp(`^(${words.join("|")})$`, "i"), `one of ${words.join(", ")}`)

const between = (minimum: number, maximum: number) => Schema.Int.check(Schema.isBetween({ minimum, maximum }))

const Secret = Schema.Union([
  Schema.Struct({ type: inAnyCase("plain", "environment", "HashicorpCloudVault"), value: Schema.String }),
  Schema.String,
])
export type Secret = typeof Secret.Type

export const AnyNetwork = Schema.Struct({ network_type: Schema.String, slug: Schema.NonEmptyString })

export const EvmNetwork = Schema.Struct({
  ...AnyNetwork.fields,
  name: optional(Schema.String),
  chain_id: between(1, Number.MAX_SAFE_INTEGER),
  rpc_urls: Schema.Array(
    Schema.Struct({ type_: optional(inAnyCase("rpc", "ws_rpc")), url: Secret, weight: optional(Schema.Finite) }),
  ),
  confirmation_blocks: optional(between(0, 100_000)),
  block_time_ms: unused,
  cron_schedule: unused,
  max_past_blocks: unused,
  store_blocks: unused,
  recovery_config: unused,
  network_passphrase: unused,
})
export type EvmNetwork = typeof EvmNetwork.Type

export const AnyMonitor = Schema.Struct({ networks: Schema.Array(Schema.String) })

const expression = optional(Schema.String)
const Conditions = optional(Schema.Array(Schema.Struct({ signature: Schema.String, expression })))

export const Monitor = Schema.Struct({
  ...AnyMonitor.fields,
  name: Schema.String,
  paused: optional(Schema.Boolean),
  addresses: Schema.Array(Schema.Struct({ address: Schema.String, contract_spec: unused })),
  match_conditions: optional(
    Schema.Struct({
      events: Conditions,
      functions: Conditions,
      transactions: optional(
        Schema.Array(Schema.Struct({ status: optional(inAnyCase("Any", "Success", "Failure")), expression })),
      ),
    }),
  ),
  trigger_conditions: optional(
    Schema.Array(
      Schema.Struct({ script_path: Schema.String, language: unused, arguments: unused, timeout_ms: unused }),
    ),
  ),
  triggers: optional(Schema.Array(Schema.String)),
})
export type Monitor = typeof Monitor.Type

const Message = Schema.Struct({ title: optional(Schema.String), body: optional(Schema.String) })
export type Message = typeof Message.Type

export const AnyTrigger = Schema.Struct({ trigger_type: Schema.String })

const trigger = <Fields extends Schema.Struct.Fields>(fields: Fields) =>
  Schema.Struct({
    ...AnyTrigger.fields,
    name: optional(Schema.String),
    config: Schema.Struct({ ...fields, message: optional(Message), retry_policy: unused }),
  })

/**
 * An email address. One that begins with `env:` or `file:` is refused, because a sink would read it as a secret
 * reference.
 */
const Mailbox = matching(/^(?![\s"']*(?:env|file):)[^@]+@/, "an email address")

export const TRIGGERS = {
  slack: trigger({ slack_url: Secret }),
  discord: trigger({ discord_url: Secret }),
  telegram: trigger({
    token: Secret,
    chat_id: Schema.Union([matching(/^\s*(?:-?\d+|@?\w+)\s*$/, "a chat's number or @name"), Schema.Int]),
    disable_web_preview: unused,
  }),
  email: trigger({
    host: matching(/^\s*(?:[\w.-]+|\[[\da-f:]+\])\s*$/i, "a host name"),
    port: optional(between(1, 65_535)),
    username: Secret,
    password: Secret,
    sender: Mailbox,
    recipients: Schema.NonEmptyArray(Mailbox),
  }),
  webhook: trigger({
    url: Secret,
    method: optional(Schema.String),
    secret: optional(Secret),
    headers: optional(Schema.Record(Schema.String, Schema.String)),
    payload_mode: optional(inAnyCase("template", "raw")),
  }),
}

export type TriggerType = keyof typeof TRIGGERS
export type Trigger = { [Type in TriggerType]: { readonly type: Type } & (typeof TRIGGERS)[Type]["Type"] }[TriggerType]
