import type { FieldType, FieldValue } from "../../../../core/plugin/index.ts"

/* The keys of members that come from the chain. They are held as text, whatever their type. */

/** In bytes of text. A factory's record must hold twice as many characters. */
export const MAX_KEY = 256

export const KEY_TYPES = "an address, an integer, bytes, a string or a bool"

export const isKeyType = ({ kind }: FieldType): boolean => kind !== "list" && kind !== "record"

const TEXTS: Partial<Record<FieldType["kind"], RegExp>> = {
  address: /^0x[0-9a-f]{40}$/,
  bytes: /^0x([0-9a-f]{2})*$/,
  int: /^-?\d+$/,
  bool: /^(true|false)$/,
}

export const isTextOf = ({ kind }: FieldType, text: string): boolean => TEXTS[kind]?.test(text) ?? true

export const valueOfText = (kind: FieldType["kind"], text: string): FieldValue =>
  kind === "int" ? BigInt(text) : kind === "bool" ? text === "true" : text

/**
 * A key as a factory's record holds it. A string becomes hex, because it may contain anything. A key that is too long is
 * cut to one that is still too long.
 */
export const recordedKey = ({ kind }: FieldType, key: string): string =>
  kind === "string" ? `0x${Buffer.from(key).toString("hex", 0, MAX_KEY + 1)}` : key.slice(0, MAX_KEY + 1)

export const keyOfRecorded = ({ kind }: FieldType, recorded: string): string =>
  kind === "string" ? Buffer.from(recorded.slice(2), "hex").toString() : recorded
