/* What can be wrong with the certificates of nodes. client/tls.c checks them. */
#include "console/model/findings.h"

#include "console/model/format.h"
#include "console/model/model.h"
#include <stdio.h>
#include <time.h>

/* The reason is a sentence with the address in front and, after "; ", what to do. */
static void findings_find_refused_tls(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->contact != MODEL_TLS_REFUSED)
            continue;
        const char *why = finding_reason(node), *advice = strstr(node->trouble, "; ");
        struct finding *finding = finding_add(findings, row, model, i,
            "TLS connection to %s failed: %.*s", finding_node_name(model, i).text,
            (int)(advice != NULL ? advice - why : (long)strlen(why)), why);
        finding_advise(finding, "%s", advice != NULL ? advice + 2 : "");
    }
}

/* Nodes often share a certificate, so all that expire soon are one finding. */
static void findings_find_expiring(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    int first = MODEL_NOBODY;
    unsigned others = 0;
    int64_t now = model->merged_wall / 1000;
    for (int i = 0; i < (int)model->node_count; i++) {
        int64_t end = model->nodes[i]->certificate_end;
        if (end == 0 || end - now >= MODEL_CERTIFICATE_NEAR_S)
            continue;
        others += first != MODEL_NOBODY;
        if (first == MODEL_NOBODY || end < model->nodes[first]->certificate_end)
            first = i;
    }
    if (first == MODEL_NOBODY)
        return;
    time_t end = (time_t)model->nodes[first]->certificate_end;
    struct tm parts;
    struct format left;
    char day[32], more[60] = "";
    strftime(day, sizeof day, "%Y-%m-%d %H:%M UTC", gmtime_r(&end, &parts));
    if (others > 0)
        snprintf(more, sizeof more, "; the same will soon apply to %u other%s", others,
            others == 1 ? "" : "s");
    struct finding *finding;
    if (end <= now) {
        finding = finding_add(findings, row, model, first,
            "the certificate of %s expired on %s: clients reject it%s",
            finding_node_name(model, first).text, day, more);
        finding->severity = FINDING_PROBLEM;
    } else {
        finding = finding_add(findings, row, model, first,
            "the certificate of %s expires in %s, on %s%s", finding_node_name(model, first).text,
            format_duration(&left, (end - now) * 1000), day, more);
    }
    finding_advise(
        finding, "renew it, then reload it: CONFIG SET tls-cert-file FILE tls-key-file FILE");
}

const struct finding_row findings_of_certificates[] = {
    { "tls-refused", FINDING_WARNING, 0, findings_find_refused_tls,
        "nothing, if their certificates are accepted", FINDING_AT_NODE },
    { "certificate-expires", FINDING_WARNING, 0, findings_find_expiring,
        "nothing until it expires; then TLS connections fail", FINDING_AT_NODE },
    { NULL },
};
