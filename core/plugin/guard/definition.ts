/* The hooks of a source plugin itself. They run while definitions are loaded and shown, where a throw would stop others. */
import { Effect, Result } from "effect"
import { thrownText } from "./place.ts"
import { oncePerObject } from "../../base/shared-values.ts"
import type { AddressFormat } from "../../model/fields.ts"
import type { ListUse } from "../../model/lists.ts"
import { PluginRefused } from "../contract/error.ts"
import type { Preset } from "../contract/preset.ts"
import type { SourcePlugin } from "../contract/source.ts"
import { maskThrown } from "../secrets/errors.ts"
import { resolveField } from "../secrets/field.ts"
import { maskOfPlugin, maskPluginSecrets, rememberSecrets } from "../secrets/known.ts"
import { secretsOf } from "../secrets/sent.ts"
import { callHook, memberOf } from "./call.ts"
import { asRefusal } from "./failures.ts"
import { maskErrors } from "./masked.ts"
import {
  anything,
  asyncProblems,
  checked,
  listOf,
  oneOf,
  optional,
  type Shape,
  struct,
  text,
  texts,
  WrongResult,
} from "./shape.ts"
import * as shapes from "./source-shapes.ts"

/** The result of a function that must return at once, or what `orElse` makes of its failure. */
const pure = <A, B>(hook: string, expected: Shape, call: () => A, orElse: (reason: string) => B): A | B => {
  try {
    return checked(`the result of ${hook}`, expected, call())
  } catch (error) {
    return orElse(
      error instanceof WrongResult
        ? error.message
        : `the plugin's ${hook} threw an error: ${maskPluginSecrets(thrownText(error))}`,
    )
  }
}

const unusable = (functions: Readonly<Record<string, unknown>>) =>
  asyncProblems(functions).map(({ path, message }) => `the plugin's ${path} ${message}`)

const warnOfAdvice = ({ name, advise }: Preset) =>
  Effect.forEach(unusable({ advise }), (problem) => Effect.logWarning(`preset ${name}: ${problem}`))

const maybeText = optional(text)
const unchecked = (reason: string) => `could not be checked, because ${reason}`
const uncheckable = (reason: string) => `a value that can be checked, but ${reason}`
const refusal = (message: string) => ({ problems: [{ path: "", message }] })

/**
 * Guards a plugin's address format. Each is guarded only once, because monitors share what they compile by its
 * identity.
 */
const guardAddress = oncePerObject((address: AddressFormat): AddressFormat => {
  const parse = (written: string) => pure("address.parse", maybeText, () => address.parse(written), Result.fail)
  return {
    parse: (written) => {
      const parsed = parse(written)
      return typeof parsed === "string" ? parsed : null
    },
    format: (canonical) =>
      checked(
        "the result of address.format",
        text,
        maskThrown(maskPluginSecrets, () => address.format(canonical)),
      ),
    fault: (written) => {
      const parsed = parse(written)
      if (Result.isResult(parsed)) return unchecked(Result.merge(parsed))
      // Callers take undefined as a format without `fault`.
      return (pure("address.fault", maybeText, () => address.fault?.(written), unchecked) || undefined)!
    },
  }
})

/** Guards the check of a list's values. Each function is guarded only once, because a list is checked once for each. */
const guardCheck = oncePerObject(
  (check: NonNullable<ListUse["check"]>) => (value: string) =>
    pure("check", maybeText, () => check(value), uncheckable) || null,
)

const guardUse = (use: ListUse): ListUse => ({
  ...use,
  ...(use.check && { check: guardCheck(use.check) }),
  ...(use.checkStrictly && { checkStrictly: guardCheck(use.checkStrictly) }),
})

const guardDescribe =
  (owner: Pick<SourcePlugin, "describe">): SourcePlugin["describe"] =>
  (selector) => {
    const result = pure("describe", shapes.description, () => owner.describe(selector), refusal)
    return "problems" in result || !result.lists ? result : { ...result, lists: result.lists.map(guardUse) }
  }

const guardPreset = (preset: Preset): Preset => ({
  name: preset.name,
  description: preset.description,
  parameters: preset.parameters,
  wider: preset.wider ?? [],
  essential: preset.essential === true,
  optIn: (...args) => pure("optIn", maybeText, () => preset.optIn?.(...args), String) || null,
  advise: (...args) =>
    pure(
      "advise",
      shapes.advice,
      () => preset.advise?.(...args),
      () => null,
    ) ?? null,
  holdingOf: (...args) =>
    pure(
      "holdingOf",
      shapes.holding,
      () => preset.holdingOf?.(...args),
      () => null,
    ) ?? null,
  misfit: (...args) => pure("misfit", maybeText, () => preset.misfit(...args), String) || null,
  generate: (...args) => pure("generate", shapes.drafts, () => preset.generate(...args), refusal),
})

const request = (hook: string, expected: Shape, seconds: number, call: () => unknown) =>
  Effect.timeoutOrElse(callHook(hook, call, asRefusal(`${hook} ran`), expected), {
    duration: seconds * 1000,
    orElse: () => new PluginRefused({ reason: `${hook} did not end within ${seconds} s` }),
  })

/** Remembers the secrets of a node's URL, or of a reference to one, which is in no config yet. */
const rememberUrl = Effect.fnUntraced(function* ({ name, masksSecrets }: SourcePlugin, written: string) {
  if (masksSecrets === true) return
  const url = yield* resolveField("url", written, () => null)
  if ("value" in url && URL.canParse(url.value))
    rememberSecrets(name, secretsOf(url.isSecret ? { secrets: [url.value] } : { url: new URL(url.value) }))
})

/** A source plugin whose own hooks keep the contract. Once for each plugin, because another object is a new version. */
export const guardDefinition = oncePerObject((plugin: SourcePlugin): SourcePlugin => {
  const mask = maskOfPlugin(plugin.name)
  const ofNetwork = <B>(config: unknown, orElse: (reason: string) => B) =>
    pure("forNetwork", shapes.ofNetwork, () => plugin.forNetwork?.(config), orElse)
  // Messages fall back to plain words without an error.
  const unworded = unusable({
    "wording.event": plugin.wording?.event,
    "wording.selector": plugin.wording?.selector,
    "wording.unit": plugin.wording?.unit,
    "wording.template": plugin.wording?.template,
  })
  const hooks: Partial<SourcePlugin> = {
    address: guardAddress(plugin.address),
    describe: guardDescribe(plugin),
    ...(plugin.forNetwork && {
      forNetwork: (config) => {
        // If it fails, the plugin's own hooks serve, and `warnings` says so.
        const own = ofNetwork(config, () => undefined)
        return {
          address: guardAddress(own?.address || plugin.address),
          describe: guardDescribe(own?.describe ? own : plugin),
        }
      },
    }),
    ...((plugin.warnings || plugin.forNetwork || unworded.length > 0) && {
      warnings: (selector, config, monitor) => {
        const own = ofNetwork(config, String)
        const found = pure(
          "warnings",
          texts,
          () => (plugin.warnings ? plugin.warnings(selector, config, monitor) : []),
          String,
        )
        return [typeof own === "string" ? own : [], [found].flat().map(mask), unworded].flat()
      },
    }),
    ...(plugin.overlapOf && {
      overlapOf: (...args) =>
        pure(
          "overlapOf",
          shapes.overlap,
          () => plugin.overlapOf!(...args),
          () => undefined,
        ),
    }),
    ...(plugin.watchedIn && {
      watchedIn: (selector) =>
        pure(
          "watchedIn",
          listOf(anything),
          () => plugin.watchedIn!(selector),
          () => [selector],
        ),
    }),
    ...(plugin.subjectsIn && {
      subjectsIn: (selector, monitor) =>
        pure(
          "subjectsIn",
          listOf(anything),
          () => plugin.subjectsIn!(selector, monitor),
          () => [],
        ),
    }),
    ...(plugin.readsChain && {
      readsChain: (config, name) =>
        pure(
          "readsChain",
          optional(oneOf("yes", "no", "maybe")),
          () => plugin.readsChain!(config, name),
          () => undefined,
        ),
    }),
    ...(plugin.abiProblems && {
      abiProblems: (abi) =>
        pure(
          "abiProblems",
          listOf(struct({ path: text, message: text })),
          () => plugin.abiProblems!(abi),
          (message) => [{ path: "abi", message }],
        ),
    }),
    ...(plugin.chainOf && { chainOf: (config) => plugin.chainOf!(config) }),
    ...(plugin.paymentScopeOf && {
      paymentScopeOf: (...args) =>
        pure(
          "paymentScopeOf",
          anything,
          () => plugin.paymentScopeOf!(...args),
          () => undefined,
        ),
    }),
    ...(plugin.missingConsent && { missingConsent: (config) => plugin.missingConsent!(config) }),
    ...(plugin.networkWait && { networkWait: (config) => plugin.networkWait!(config) }),
    ...(plugin.deferredIn && { deferredIn: (record) => plugin.deferredIn!(record) }),
    ...(plugin.recognise && {
      recognise: (url, purpose, mayTrade) =>
        Effect.andThen(
          rememberUrl(plugin, url),
          request("recognise", shapes.recognisedNode, 300, () => plugin.recognise!(url, purpose, mayTrade)),
        ),
    }),
    ...(plugin.presets && {
      presets: request("presets", shapes.presets, 30, memberOf(plugin, "presets")).pipe(
        Effect.tap((presets: ReadonlyArray<Preset>) => Effect.forEach(presets, warnOfAdvice)),
        Effect.map((presets: ReadonlyArray<Preset>) => presets.map(guardPreset)),
        Effect.catch(({ reason }) =>
          Effect.as(Effect.logError(`plugin ${plugin.name} offers no presets: ${mask(reason)}`), []),
        ),
      ),
    }),
  }
  // Each build masks the errors of `make` with its own secrets.
  const make: SourcePlugin["make"] = (config) => plugin.make(config)
  // A class instance has members that a spread leaves out.
  return Object.setPrototypeOf({ ...plugin, ...maskErrors(hooks, mask), make }, plugin)
})
