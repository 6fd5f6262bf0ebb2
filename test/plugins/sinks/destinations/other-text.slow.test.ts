// The suite `slow` runs these tests at their larger size.
import "./other-text.extended.test.ts"
