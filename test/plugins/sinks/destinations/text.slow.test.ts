// The suite `slow` runs these tests at their larger size.
import "./text.extended.test.ts"
