import { PROGRAM } from "../../terminal/hints.ts"

/** The steps of a hold as lines, with each command as the user has called this one. */
export const describeSteps = (steps: ReadonlyArray<string>): ReadonlyArray<string> => [
  "Take these steps:",
  ...steps.map((step, i) => `  ${i + 1}. ${step.replaceAll("`blockwatcher ", `\`${PROGRAM} `)}`),
]
