import type { Preset, PresetParameter } from "../../core/plugin/contract/preset.ts"
import { PRESETS as bitcoin } from "../../plugins/sources/bitcoin-rpc/presets.ts"
import { PRESETS as evm } from "../../plugins/sources/evm-rpc/presets/presets.ts"
import { PRESETS as solana } from "../../plugins/sources/solana-rpc/presets.ts"
import { escaped, optionList } from "./table.ts"

const rowOf = (parameter: PresetParameter) => [
  `\`${parameter.name}\``,
  parameter.required ? "required" : parameter.default === undefined ? "" : `default \`${parameter.default}\``,
  parameter.description,
]

const sectionsOf = (presets: ReadonlyArray<Preset>): string =>
  presets
    .flatMap(({ name, description, parameters }) => [
      `### ${name}`,
      escaped(description),
      ...(parameters.length > 0 ? [optionList(parameters.map(rowOf))] : []),
    ])
    .join("\n\n")

/** The presets of each built-in source, under the name of their part of the page. */
export const presetSections = (): Array<[name: string, text: string]> =>
  Object.entries({ evm, bitcoin, solana }).map(([chain, presets]) => [`${chain}-presets`, sectionsOf(presets)])
