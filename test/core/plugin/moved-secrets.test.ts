import { assert, describe, it } from "@effect/vitest"
import { Effect, Redacted, Result, Schema, SchemaTransformation } from "effect"
import { sensitiveIn, shownConfig, unmaskConfig } from "../../../core/plugin/secrets/mask.ts"

type Codec = Schema.Codec<any, any>

const { String: Text } = Schema
const Secret = Schema.RedactedFromValue(Text)
const Login = Schema.Struct({ user: Text, key: Secret })
const Pair = Schema.Struct({ user: Text, key: Text })

/** `user` is written as `key`, and the secret `key` as `user`. */
const Swapped = Login.pipe(Schema.encodeKeys({ user: "key", key: "user" }))
const SWAPPED = { user: "hunter2", key: "alice" }
const MASKED = { user: "***", key: "alice" }

const converted = (from: Codec, to: Codec, decode: (written: any) => unknown): Codec =>
  from.pipe(Schema.decodeTo(to, SchemaTransformation.transform({ decode, encode: (decoded) => decoded })))

const swap = ({ user, key }: any) => ({ user: key, key: user })

const Chain: Codec = Schema.Struct({
  user: Text,
  key: Secret,
  next: Schema.optionalKey(Schema.suspend(() => Chain)),
}).pipe(Schema.encodeKeys({ user: "key", key: "user" }))

const chainOf = (link: object, length: number): object =>
  length === 1 ? link : { ...link, next: chainOf(link, length - 1) }

class Account extends Schema.Class<Account>("Account")({ user: Text, key: Secret }) {}

const CASES: Record<string, readonly [schema: Codec, written: object, shown: object]> = {
  "two swapped names": [Swapped, SWAPPED, MASKED],
  "the name of a plain key that is renamed too": [
    Login.pipe(Schema.encodeKeys({ user: "name", key: "user" })),
    { user: "hunter2", name: "alice" },
    { user: "***", name: "alice" },
  ],
  "a name that differs from a plain key's only in its case": [
    Login.pipe(Schema.encodeKeys({ key: "User" })),
    { User: "hunter2", user: "alice" },
    { User: "***", user: "alice" },
  ],
  "lists, records and options": [
    Schema.Struct({ all: Schema.Record(Text, Schema.Array(Schema.OptionFromNullOr(Swapped))) }),
    { all: { a: [SWAPPED, null] } },
    { all: { a: [MASKED, null] } },
  ],
  "a member of a union": [
    Schema.Struct({ all: Schema.Array(Schema.Union([Schema.Struct({ user: Text }), Swapped])) }),
    { all: [{ user: "bob" }, SWAPPED] },
    { all: [{ user: "bob" }, MASKED] },
  ],
  "a union that is decoded from another": [
    converted(
      Schema.Struct({ kind: Schema.Literals(["open", "closed"]), user: Text }),
      Schema.Union([Schema.Struct({ user: Text }), Schema.Struct({ key: Secret })]),
      ({ kind, user }) => (kind === "open" ? { user } : { key: user }),
    ),
    { kind: "closed", user: "hunter2" },
    // The function drops `kind`, which may therefore stand for the absent secret.
    { kind: "***", user: "***" },
  ],
  "a class": [Account.pipe(Schema.encodeKeys({ user: "key", key: "user" })), SWAPPED, MASKED],
  "a class that a function makes": [
    converted(
      Schema.Struct({ user: Text, key: Text, pin: Secret }),
      Schema.toType(Account),
      ({ user, key }) => new Account({ user: key, key: Redacted.make(user) }),
    ),
    { ...SWAPPED, pin: "1234" },
    { user: "***", key: "***", pin: "***" },
  ],
  "a reference for a number, in a class": [
    Schema.Class<object>("Card")({ user: Text, key: Schema.RedactedFromValue(Schema.Int) }).pipe(
      Schema.encodeKeys({ user: "key", key: "user" }),
    ),
    { user: "env:PIN", key: "alice" },
    { user: "env:PIN", key: "alice" },
  ],
  "a struct with a default": [
    Schema.Struct({ login: Swapped.pipe(Schema.withDecodingDefaultKey(Effect.succeed(SWAPPED))) }),
    { login: SWAPPED },
    { login: MASKED },
  ],
  "a recursive schema": [Chain, chainOf(SWAPPED, 40), chainOf(MASKED, 40)],
  "swapped structs": [
    Schema.Struct({ a: Login, b: Pair }).pipe(Schema.encodeKeys({ a: "b", b: "a" })),
    { a: { user: "bob", key: "public" }, b: { user: "alice", key: "hunter2" } },
    { a: { user: "bob", key: "public" }, b: { user: "alice", key: "***" } },
  ],
  "a secret list": [
    Schema.Struct({ user: Text, key: Schema.RedactedFromValue(Schema.Array(Schema.Int)) }).pipe(
      Schema.encodeKeys({ user: "key", key: "user" }),
    ),
    { user: [1, 2], key: "alice" },
    MASKED,
  ],
  "a move to another depth": [
    converted(Pair, Schema.Struct({ user: Text, auth: Schema.Struct({ pass: Secret }) }), ({ user, key }) => ({
      user: key,
      auth: { pass: user },
    })),
    SWAPPED,
    MASKED,
  ],
  "a swap before the last step": [converted(converted(Pair, Pair, swap), Login, (same) => same), SWAPPED, MASKED],
  "a swap in place": [converted(Pair, Login, (pair) => Object.assign(pair, swap(pair))), SWAPPED, MASKED],
  "a function that makes the Redacted": [
    converted(Pair, Schema.toType(Login), ({ user, key }) => ({ user: key, key: Redacted.make(user) })),
    SWAPPED,
    MASKED,
  ],
  "a secret that is computed": [
    converted(Pair, Login, ({ user, key }) => ({ user: key, key: btoa(user) })),
    SWAPPED,
    MASKED,
  ],
  "a secret that is cut out of a plain value": [
    converted(Schema.Struct({ user: Text }), Login, ({ user }) => ({ user, key: user.split(":")[1] })),
    { user: "alice:hunter2" },
    { user: "***" },
  ],
  "a plain value that is computed": [
    converted(Pair, Login, ({ user, key }) => ({ user: user.toUpperCase(), key })),
    { user: "alice", key: "hunter2" },
    { user: "alice", key: "***" },
  ],
  "a config with a missing key": [Swapped, { user: "hunter2" }, { user: "***" }],
  "a secret that is written under both of its names": [
    Login.pipe(Schema.encodeKeys({ key: "pass" })),
    { user: "alice", key: "hunter1", pass: "hunter2" },
    { user: "alice", key: "***", pass: "***" },
  ],
  "a function that throws": [
    converted(Pair, Login, ({ user, key }) => ({ user: new URL(key).host, key: user })),
    SWAPPED,
    { user: "***", key: "***" },
  ],
}

describe("a secret that a plugin's schema moves", () => {
  it.each(Object.entries(CASES))("is masked, and restored from its mask: %s", (_, [config, written, shown]) => {
    const plugin = { config, sensitive: [] }
    const stored = structuredClone(written) as Record<string, unknown>
    assert.deepEqual(shownConfig(stored, plugin), shown)
    const restored = unmaskConfig(shown, stored, sensitiveIn(plugin, shown), sensitiveIn(plugin, stored))
    assert.deepEqual(Result.getOrThrow(restored), written)
  })

  it("hides a plain value that equals it, which survives a change of the secret", () => {
    const plugin = { config: Swapped, sensitive: [] }
    const stored = { user: "guest", key: "guest" }
    const edited: object = { ...shownConfig(stored, plugin), user: "hunter2" }
    assert.deepEqual(edited, { user: "hunter2", key: "***" })
    const restored = unmaskConfig(edited, stored, sensitiveIn(plugin, edited), sensitiveIn(plugin, stored))
    assert.deepEqual(Result.getOrThrow(restored), { user: "hunter2", key: "guest" })
  })
})
