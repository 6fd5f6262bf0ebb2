import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { Effect, Schema } from "effect"
import { beforeEach, expect, it, onTestFinished, vi } from "vitest"
import { EventType } from "blockwatcher"
import { assertShapes } from "blockwatcher/testing"

type Any = Schema.Codec<any, any>

let file: string

beforeEach(() => {
  const folder = mkdtempSync(join(tmpdir(), "blockwatcher-shapes-"))
  file = join(folder, "test/shapes.json")
  return () => rmSync(folder, { recursive: true })
})

const { Struct, String: Text, Int, Literals, NullOr, optionalKey } = Schema

const record = (fields: Record<string, Any>, version = 1) =>
  assertShapes([EventType.make({ name: "paid", version, schema: Struct(fields) })], file)

const tree = (leaf: Any): Any => {
  const node: Any = Struct({ leaf, children: Schema.Array(Schema.suspend(() => node)) })
  return node
}
const either = (iban: Any) =>
  Schema.Union([Schema.TaggedStruct("Card", { number: Text }), Schema.TaggedStruct("Bank", { iban })])
const above = (least: bigint) => Schema.BigInt.check(Schema.isGreaterThanBigInt(least))
class Money extends Schema.Class<Money>("Money")({ amount: Int }) {}

it.for<[string, Any, Any]>([
  ["x.b was removed", Struct({ a: Text, b: Text }), Struct({ a: Text })],
  ["x.a was removed or renamed", Struct({ a: optionalKey(Text) }), Struct({ b: optionalKey(Text) })],
  ["x.b is new and required", Struct({ a: Text }), Struct({ a: Text, b: Text })],
  ["x was optional", Schema.optional(Text), Text],
  ["x could be String, and must now be BigInt", Text, Schema.BigInt],
  ["x could be String, and must now be Date", Text, Schema.Date],
  ["x could be BigInt, and must now be Number", Schema.BigInt, Schema.Number],
  ["x could be Null", NullOr(Text), Text],
  ['x could be "c"', Literals(["a", "b", "c"]), Literals(["a", "b"])],
  ["x could be Json", Schema.Json, Text],
  ["x is narrowed by isInt", Schema.Number, Int],
  ["x is narrowed by exclusiveMinimum 0", Schema.Number, Schema.Number.check(Schema.isGreaterThan(0))],
  ["x is narrowed by exclusiveMinimum 1000000000000000001", above(10n ** 18n), above(10n ** 18n + 1n)],
  [
    "x is narrowed by exclusiveMinimum 1",
    Int.check(Schema.isGreaterThanOrEqualTo(1)),
    Int.check(Schema.isGreaterThan(1)),
  ],
  ["x is narrowed by maxLength 3", Text.check(Schema.isMaxLength(4)), Text.check(Schema.isMaxLength(3))],
  ["x is narrowed by isPattern", Text.check(Schema.isPattern(/a/)), Text.check(Schema.isPattern(/b/))],
  ["x is narrowed by a check of your own", Text, Text.check(Schema.makeFilter((text) => text !== ""))],
  ["x[].amount could be String", Schema.Array(Struct({ amount: Text })), Schema.Array(Money)],
  ["x.0 is new and required", Schema.Array(Text), Schema.NonEmptyArray(Text)],
  ["x[value] could be String", Schema.Record(Text, Text), Schema.Record(Text, Int)],
  ["x.iban could be String", either(Text), either(Int)],
  ["x.leaf could be String", tree(Text), tree(Int)],
  ["x.a could be String", Schema.fromJsonString(Struct({ a: Text })), Schema.fromJsonString(Struct({ a: Int }))],
])("says that %s, until the version is raised", ([message, before, now]) => {
  record({ x: before })
  const recorded = readFileSync(file, "utf8")
  expect(() => record({ x: now })).toThrow(`event type "paid": payload.${message}`)
  expect(readFileSync(file, "utf8")).toBe(recorded)
  record({ x: now }, 2)
  record({ x: now }, 2)
  expect(() => record({ x: before })).toThrow("its recorded version 2")
})

it.for<[string, Any, Any]>([
  [
    "an added optional field",
    Struct({ a: Text }),
    Struct({ b: Schema.optional(Schema.BigInt), a: Text, c: optionalKey(Schema.Date) }),
  ],
  [
    "an added field with a default",
    Struct({ a: Text }),
    Struct({ a: Text, b: Text.pipe(Schema.withDecodingDefaultKey(Effect.succeed(""))) }),
  ],
  ["a field that becomes optional", Schema.Number, Schema.optional(Schema.Number)],
  ["a further literal", Literals(["a", "b"]), Literals(["c", "b", "a"])],
  ["any text in place of literals", Literals(["a", "b"]), Text],
  ["any number in place of an integer", Int, Schema.Number],
  ["a wider limit", above(5n), above(0n)],
  ["a description", Text, Text.annotate({ description: "The payer." })],
  ["a class in place of a struct", Struct({ amount: Int }), Money],
  ["a list that may be empty", Schema.NonEmptyArray(Text), Schema.Array(Text)],
  ["a wider member of a union", either(Text), either(NullOr(Text))],
  ["a wider recursive type", tree(Text), tree(NullOr(Text))],
])("accepts %s", ([, before, now]) => {
  record({ x: before })
  expect(() => record({ x: now })).not.toThrow()
})

it("records an accepted change, and keeps the record of a type that is left out", () => {
  record({ a: Text })
  record({ a: Text, b: optionalKey(Text) })
  assertShapes([EventType.make({ name: "other", version: 1, schema: Text })], pathToFileURL(file))
  expect(() => record({ a: Text, b: optionalKey(Int) })).toThrow("payload.b could be String")
})

it("leaves a reformatted or damaged file as it is", () => {
  record({ a: Text })
  const reformatted = `\uFEFF${readFileSync(file, "utf8").replaceAll("\n", "\r\n")}`
  writeFileSync(file, reformatted)
  record({ a: Text })
  expect(readFileSync(file, "utf8")).toBe(reformatted)
  writeFileSync(file, "<<<<<<< HEAD")
  expect(() => record({ a: Text })).toThrow("holds no recorded shapes")
  expect(readFileSync(file, "utf8")).toBe("<<<<<<< HEAD")
})

it.for([
  ["true", 1],
  ["false", 0],
  [undefined, 0],
] as const)("with CI=%s, a file that was never committed gives %i warnings", ([value, count]) => {
  vi.stubEnv("CI", value)
  onTestFinished(() => void vi.unstubAllEnvs())
  using warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {})
  record({ x: Text })
  record({ x: Text })
  expect(warn.mock.calls.map(([text]) => text)).toEqual(Array(count).fill(expect.stringContaining(file)))
})
