import type { Problem } from "../../model/problem.ts"

/** Whether an ignored file or folder may have been meant as seeds. Pruning would then delete what it defines. */
export const mayHoldSeeds = (path: string): boolean =>
  !/\.md$|(^|\/)(readme|licen[cs]e|codeowners|kustomization)(\.\w+)?$|(^|\/)(thumbs\.db|desktop\.ini)$/i.test(path)

export const ignoredWhilePruning = (path: string): Problem => ({
  path,
  message: "is ignored, so pruning may delete what it defines; correct it, or move it out of the folder",
})
