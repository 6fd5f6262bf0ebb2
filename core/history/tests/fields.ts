import { Predicate, Result } from "effect"
import { nearest } from "../../../client/spelling.ts"
import { oneLine } from "../../base/defang.ts"
import { firstFew } from "../../base/text.ts"
import {
  type EventShape,
  type Fields,
  type FieldType,
  type FieldValue,
  FORM,
  type RecordType,
} from "../../model/fields.ts"
import { EntryKeys } from "../../model/monitor-test.ts"
import type { Problem } from "../../model/problem.ts"
import { blankOf, readScalar } from "./values.ts"

const SHOWN_FIELDS = 20

const shown = (value: unknown): string => {
  if (typeof value === "object") return Array.isArray(value) ? "a list" : "an object"
  return typeof value === "string" ? `"${oneLine(value, 100)}"` : String(value)
}

const partOf = (value: unknown, key: PropertyKey): unknown =>
  Predicate.isObjectKeyword(value) && Object.hasOwn(value, key) ? Reflect.get(value, key) : undefined

const isGiven = (value: unknown): boolean => value !== undefined

/** Chooses the form of a record: the one that the source has named, or else the first with all written fields. */
const formOf = (forms: NonNullable<RecordType["forms"]>, layers: ReadonlyArray<unknown>): string => {
  const names = Object.keys(forms)
  const hasAll = (name: string) => Object.keys(layers[0] ?? {}).every((key) => Object.hasOwn(forms[name]!.fields, key))
  return names.find((name) => layers.some((layer) => partOf(layer, FORM) === name)) ?? names.find(hasAll) ?? names[0]!
}

/**
 * Turns what a test says of an event into its fields.
 *
 * @param defaults fill in what is left out at any depth; an earlier one wins
 */
export const readFields = (
  { fields, address, hints = {} }: EventShape,
  written: object,
  defaults: ReadonlyArray<Fields>,
): Result.Result<Fields, ReadonlyArray<Problem>> => {
  const problems: Array<Problem> = []
  const refuse = (path: ReadonlyArray<string>, message: string): null => {
    problems.push({ path: oneLine(path.join("."), 200), message })
    return null
  }

  const adviceFor = (path: ReadonlyArray<string>, known: ReadonlyArray<string>): unknown => {
    const meant = nearest(path.at(-1)!, path.length > 1 ? known : [...known, ...Object.keys(EntryKeys.fields)])
    const others = `there are ${firstFew(known, SHOWN_FIELDS) || "none"}`
    return partOf(hints, path.join(".")) ?? (meant === undefined ? others : `did you mean "${meant}"?`)
  }

  const readRecord = (
    type: RecordType,
    [given, ...rest]: ReadonlyArray<unknown>,
    path: ReadonlyArray<string>,
  ): FieldValue => {
    const form = type.forms && formOf(type.forms, [given, ...rest])
    const own = form === undefined ? type : type.forms![form]!
    const names = Object.keys(own.fields)
    const isTuple = own.positional === true && Array.isArray(given) && given.length === names.length
    const named = isTuple ? Object.fromEntries(names.map((name, i) => [name, given[i]])) : (given ?? {})
    if (!Predicate.isObject(named))
      return refuse(path, `is ${shown(named)}; expected an object with any of ${firstFew(names, SHOWN_FIELDS)}`)
    for (const key of Object.keys(named).filter((one) => !names.includes(one)))
      refuse([...path, key], `is not a field of the monitor's events; ${adviceFor([...path, key], names)}`)
    const values = names.map((name) => [name, readPart(own.fields[name]!, [named, ...rest], path, name)])
    return Object.fromEntries(form === undefined ? values : [...values, [FORM, form]])
  }

  const readPart = (
    type: FieldType,
    outer: ReadonlyArray<unknown>,
    parent: ReadonlyArray<string>,
    key: string,
  ): FieldValue => {
    const layers = outer.map((layer) => partOf(layer, key))
    const path = [...parent, key]
    const value = layers.find(isGiven)
    if (value == null && type.optional === true) return null
    if (value === null) return refuse(path, "cannot be null; give a value, or leave it out")
    if (type.kind === "record") return readRecord(type, layers, path)
    if (type.kind === "list") {
      if (!Array.isArray(value)) return value === undefined ? [] : refuse(path, `is ${shown(value)}; expected a list`)
      return value.map((_, i) => readPart(type.items, layers, path, `${i}`))
    }
    if (value === undefined)
      return blankOf(type, path.join("."), address) ?? refuse(path, "is missing; give an address")
    const read = readScalar(type, value, address)
    return "value" in read ? read.value : refuse(path, `${shown(value)} ${read.fault}`)
  }

  const read = readRecord(fields, [written, ...defaults], [])
  return problems.length > 0 ? Result.fail(problems) : Result.succeed(read as Fields)
}

export const valueAt = (fields: object, path: ReadonlyArray<string>): unknown => path.reduce<unknown>(partOf, fields)
