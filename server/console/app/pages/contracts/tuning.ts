/* Turns the ticks and texts of a form into the choices of a watch. What nobody touched stays as it was written. */
import { type Choices, type Values, valuesOf } from "./watch.ts"

export interface Edit {
  readonly isOn?: boolean
  /** The typed values, by the name of a parameter. A blank removes its value. */
  readonly typed?: Readonly<Record<string, string>>
}

export const textOf = (value: Values[string] | undefined): string => [value ?? []].flat().join(", ")

const valueOf = (text: string): string | number => (/^(?:0|[1-9]\d{0,8})$/.test(text) ? Number(text) : text)

/**
 * The choice to store for a preset after an edit; undefined if none is needed. `isInherited` says whether the preset is
 * on without a choice.
 */
export const editedChoice = (
  stored: Choices[string] | undefined,
  isInherited: boolean,
  { isOn, typed = {} }: Edit,
): Choices[string] | undefined => {
  if (isOn === false) return stored === undefined && !isInherited ? undefined : false
  const texts = Object.entries(typed).map(([name, text]) => [name, valueOf(text.trim())] as const)
  const values = Object.entries({ ...valuesOf(stored), ...Object.fromEntries(texts) }).filter(([, one]) => one !== "")
  if (values.length > 0) return Object.fromEntries(values)
  return stored === true || !isInherited ? true : undefined
}
