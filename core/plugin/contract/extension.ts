/* A plugin that extends a source. The runtime loads it and guards its calls, and only that source knows what it does. */
import { Predicate, Schema } from "effect"
import { type OptionKeys, refuseUnknownOptions } from "../config/unknown-options.ts"
import { replaceMessage } from "../../base/replace-message.ts"

/** An extension's secrets as `env:NAME` or `file:PATH`, by the name that its code uses. */
export type SecretReferences = Readonly<Record<string, string>>

export interface ExtensionPlugin<Content = unknown, R = never> {
  readonly kind: "extension"
  readonly name: string
  /** The name of the source plugin. */
  readonly extends: string
  /** What the extension takes and returns, written for people. */
  readonly signature: string
  readonly secrets: SecretReferences
  /** What the extension gives its source, which must check it, because plugins are not type-checked. */
  readonly content: Content
  /** The services of the program that it uses. Only the compiler knows this key. */
  readonly "~services"?: () => R
}

const KEYS: OptionKeys<Omit<ExtensionPlugin, "~services">> = {
  name: true,
  extends: true,
  signature: true,
  secrets: true,
  content: true,
  kind: false,
}

/** Makes an extension. A source calls it in the function with which its users define one. */
export const ExtensionPlugin = {
  make: <Content>(
    definition: Omit<ExtensionPlugin<Content>, "kind" | "secrets"> & {
      readonly secrets?: SecretReferences | undefined
    },
  ): ExtensionPlugin<Content> => {
    refuseUnknownOptions<object>("ExtensionPlugin.make", definition, KEYS)
    return { ...definition, kind: "extension", secrets: definition.secrets ?? {} }
  },
}

/** Finds an extension by its name. `reason` is the message for a problem of the selector. */
export type FindExtension = (name: string) => ExtensionPlugin | { readonly reason: string }

/** An extension that a selector uses. */
export interface ExtensionUse {
  readonly name: string
  /** Where the selector names it, such as `reads.usd.plugin`. */
  readonly path: string
  /** Whether the selector passes it any value, even one of an event. Only an admin may try out such a selector. */
  readonly hasArguments: boolean
}

/**
 * The key under which a selector holds its extensions. It is a registered symbol, because the source may use another
 * copy of this package.
 */
const FIND = Symbol.for("blockwatcher/findExtension")

/** Gives a decoded selector its extensions. They are not enumerable, so it can still be compared and stored as data. */
export const withExtensions = <Selector>(selector: Selector, find: FindExtension | undefined): Selector => {
  if (find !== undefined && Predicate.isObjectKeyword(selector))
    Reflect.defineProperty(selector, FIND, { value: find, configurable: true })
  return selector
}

export const unknownExtension = (name: string, known: ReadonlyArray<string>): { readonly reason: string } => ({
  reason:
    `no plugin is named "${name}"; put its file in the plugins directory (BLOCKWATCHER_PLUGINS_DIR), or pass it in a ` +
    `program's plugins${known.length === 0 ? "" : `; there are: ${known.join(", ")}`}`,
})

const findNone: FindExtension = (name) => unknownExtension(name, [])

/**
 * The extensions for a selector that the runtime has given to any hook of a source. Pass that very object, not a copy. The
 * answers for one object never change: after a reload, the monitor gets a new one.
 */
export const extensionsOf = (selector: object): FindExtension => Reflect.get(selector, FIND) ?? findNone

/** What one call of an extension gets from the runtime. */
export interface ExtensionTools<SecretName extends string = string> {
  /**
   * Like the global one, under the egress policy. It ends with the call. It reads up to 5 MB of a response and follows
   * up to 5 redirects. Another origin gets neither the body nor headers that could hold a key. It does not throw for a
   * status such as 500.
   */
  readonly fetch: (input: string | URL | Request, init?: RequestInit) => Promise<Response>
  /** Aborts when the call has ended or is given up. */
  readonly signal: AbortSignal
  /** The values of the plugin's `secrets`. */
  readonly secrets: Readonly<Record<SecretName, string>>
}

/** A call threw, took too long, or lacked a secret. `reason` is short, has no secrets, and does not name the plugin. */
export class ExtensionFailed extends Schema.TaggedError<ExtensionFailed>()("ExtensionFailed", {
  kind: Schema.Literals(["threw", "timeout", "secret"]),
  reason: Schema.String,
}) {
  override get message() {
    return this.reason
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}
