/* Cutting, lower case and stems. */
#include "search/words.h"
