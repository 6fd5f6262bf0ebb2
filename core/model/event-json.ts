import { isSmallInteger } from "./event-schema.ts"
import { fieldMapper } from "./field-access.ts"
import { FieldMismatch } from "./field-mismatch.ts"
import {
  type AddressFormat,
  type EventShape,
  type Fields,
  type FieldType,
  type FieldValue,
  type JsonObject,
  ofForm,
  type RecordType,
  SHOWN,
  type Width,
} from "./fields.ts"

type Render = (value: FieldValue | undefined) => unknown

interface Style {
  readonly address: AddressFormat
  readonly isTyped: boolean
}

/**
 * Compiles a function that renders an event's fields as JSON. Keys keep their declared order (except that JavaScript
 * puts integer keys first), absent optional fields are null unless sparse, and undeclared fields are omitted. The function throws
 * `FieldMismatch` if a field does not fit the shape.
 *
 * @internal
 */
export const eventRenderer = (shape: EventShape): ((fields: Fields) => JsonObject) =>
  shownRenderer(shape.fields, { address: shape.address, isTyped: false }) as (fields: Fields) => JsonObject

/**
 * Like `eventRenderer`, but gives what `eventSchema` decodes from that JSON: integers are bigints or numbers, and sparse
 * fields are null. A Stream that scans a long history would spend a sixth of its time on the way through JSON.
 */
export const typedEventRenderer = (shape: EventShape): ((fields: Fields) => unknown) =>
  shownRenderer(shape.fields, { address: shape.address, isTyped: true })

const shownRenderer = (type: RecordType, style: Style) => {
  const render = recordRenderer(type, "", style)
  return (fields: Fields & { readonly [SHOWN]?: Fields }) =>
    render(fields[SHOWN] === undefined ? fields : { ...fields, ...fields[SHOWN] })
}

const intRenderer = (width: Width | undefined, path: string, { isTyped }: Style): Render => {
  const isNumber = isSmallInteger(width)
  return (value) => {
    if (typeof value !== "bigint") throw new FieldMismatch(path, "int", value)
    if (!isTyped) return value.toString()
    return isNumber ? Number(value) : value
  }
}

const renderer = (type: FieldType, path: string, style: Style): Render => {
  const render = requiredRenderer(type, path, style)
  return type.optional === true ? (value) => (value === null || value === undefined ? null : render(value)) : render
}

const requiredRenderer = (type: FieldType, path: string, style: Style): Render => {
  switch (type.kind) {
    case "list":
      return listRenderer(renderer(type.items, `${path}.*`, style), path)
    case "record":
      return recordRenderer(type, `${path}.`, style)
    case "int":
      return intRenderer(type.width, path, style)
    case "address":
      return (value) => {
        if (typeof value === "string") return style.address.format(value)
        throw new FieldMismatch(path, "address", value)
      }
    case "number":
      return (value) => {
        if (Number.isSafeInteger(value)) return value as number
        throw new FieldMismatch(path, "number", value)
      }
    case "double":
      return (value) => {
        if (Number.isFinite(value)) return value as number
        throw new FieldMismatch(path, "double", value)
      }
    case "bool":
      return (value) => {
        if (typeof value === "boolean") return value
        throw new FieldMismatch(path, "bool", value)
      }
    case "string":
    case "bytes": {
      const kind = type.kind
      return (value) => {
        if (typeof value === "string") return value
        throw new FieldMismatch(path, kind, value)
      }
    }
  }
}

const listRenderer =
  (item: Render, path: string): Render =>
  (value) => {
    if (!Array.isArray(value)) throw new FieldMismatch(path, "list", value)
    return value.map((element: FieldValue) => item(element))
  }

const recordRenderer = (type: RecordType, prefix: string, style: Style): Render =>
  type.forms === undefined ? plainRenderer(type, prefix, style) : formRenderer(type.forms, prefix, style)

const formRenderer = (forms: NonNullable<RecordType["forms"]>, prefix: string, style: Style): Render => {
  const renders = new Map(Object.entries(forms).map(([form, type]) => [form, plainRenderer(type, prefix, style)]))
  return (value) => {
    if (typeof value !== "object" || value === null) throw new FieldMismatch(prefix.slice(0, -1), "record", value)
    const render = ofForm(renders, value)
    if (render === undefined) throw new FieldMismatch(prefix.slice(0, -1), "form", value)
    return render(value)
  }
}

const plainRenderer = (type: RecordType, prefix: string, style: Style): Render => {
  const names = Object.keys(type.fields)
  const renders = names.map((name) => renderer(type.fields[name]!, prefix + name, style))
  const render = fieldMapper(names, renders)
  const sparse = style.isTyped ? [] : names.filter((name) => type.fields[name]!.sparse === true)
  return (value) => {
    if (typeof value !== "object" || value === null || Array.isArray(value))
      throw new FieldMismatch(prefix.slice(0, -1), "record", value)
    const json: Record<string, unknown> = render(value as Fields)
    for (const name of sparse) if (json[name] === null) delete json[name]
    return json
  }
}
