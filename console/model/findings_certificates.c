/* What can be wrong with the certificates of nodes. client/tls.c checks them. */
#include "console/model/findings.h"

#include "console/model/format.h"
#include "console/model/model.h"
#include "console/model/recovery_backup.h"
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
        recovery_backup_advise_first(finding, model, i);
    }
}

static const struct {
    const char *name, *effect, *directives;
    enum finding_severity expired;
} certificate_kinds[MODEL_CERTS] = {
    [MODEL_CERT_SERVER] = { "certificate", "clients reject it",
        "tls-cert-file FILE tls-key-file FILE", FINDING_PROBLEM },
    [MODEL_CERT_CLIENT] = { "client certificate", "other nodes reject it",
        "tls-client-cert-file FILE tls-client-key-file FILE", FINDING_PROBLEM },
    /* The node may have other CAs, and no longer need this one. */
    [MODEL_CERT_CA] = { "CA certificate", "the certificates that it issued are rejected",
        "tls-ca-cert-file FILE", FINDING_WARNING },
};

/* INFO doesn't say when a certificate expired. This time sorts before all real ones. */
enum { EXPIRED_AT_UNKNOWN_TIME = 1 };

/* Seconds since 1970; 0: it is not known to expire soon. */
static int64_t findings_certificate_end(const struct model_node *node, int kind, int64_t now)
{
    const struct model_certificate *told = &node->figures.certificates[kind];
    if (kind == MODEL_CERT_SERVER && node->certificate_end != 0)
        return node->certificate_end - now < MODEL_CERTIFICATE_NEAR_S ? node->certificate_end : 0;
    if (!told->loaded || told->left >= MODEL_CERTIFICATE_NEAR_S)
        return 0;
    int64_t told_at = node->figures.clock_us > 0 ? node->figures.clock_us / 1000000 : now;
    return told->left == 0 ? EXPIRED_AT_UNKNOWN_TIME : told_at + told->left;
}

/* Nodes often share a certificate, so all of a kind that expire soon are one finding. */
static void findings_find_expiring_kind(
    const struct finding_row *row, const struct model *model, struct findings *findings, int kind)
{
    int first = MODEL_NOBODY;
    unsigned others = 0;
    time_t now = model->merged_wall / 1000, end = 0;
    for (int i = 0; i < (int)model->node_count; i++) {
        int64_t own = findings_certificate_end(model->nodes[i], kind, now);
        if (own == 0)
            continue;
        others += first != MODEL_NOBODY;
        if (first == MODEL_NOBODY || own < end) {
            first = i;
            end = own;
        }
    }
    if (first == MODEL_NOBODY)
        return;
    struct tm parts;
    struct format left;
    char day[32] = "", more[60] = "";
    if (end != EXPIRED_AT_UNKNOWN_TIME)
        strftime(day, sizeof day, " on %Y-%m-%d %H:%M UTC", gmtime_r(&end, &parts));
    if (others > 0)
        snprintf(more, sizeof more, "; the same will soon apply to %u other%s", others,
            others == 1 ? "" : "s");
    const char *name = certificate_kinds[kind].name;
    struct finding *finding;
    if (end <= now) {
        finding = finding_add(findings, row, model, first, "the %s of %s expired%s: %s%s", name,
            finding_node_name(model, first).text, day, certificate_kinds[kind].effect, more);
        finding->severity = certificate_kinds[kind].expired;
    } else {
        finding = finding_add(findings, row, model, first, "the %s of %s expires in %s,%s%s", name,
            finding_node_name(model, first).text, format_duration(&left, (end - now) * 1000), day,
            more);
    }
    finding_advise(
        finding, "renew it, then reload it: CONFIG SET %s", certificate_kinds[kind].directives);
    recovery_backup_advise_first(finding, model, MODEL_NOBODY);
}

static void findings_find_expiring(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int kind = 0; kind < MODEL_CERTS; kind++)
        findings_find_expiring_kind(row, model, findings, kind);
}

static void findings_find_tls_transition(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        if (!model->nodes[i]->figures.tls_transition)
            continue;
        struct finding *finding = finding_add(findings, row, model, i,
            "%s has tls-cluster-transition yes: its cluster bus accepts peers without a "
            "certificate",
            finding_node_name(model, i).text);
        finding_advise(finding, "finish the change with \"slotctl tls on\" or \"slotctl tls off\"");
        return;
    }
}

const struct finding_row findings_of_certificates[] = {
    { "tls-refused", FINDING_WARNING, 0, findings_find_refused_tls,
        "nothing, if their certificates are accepted", FINDING_AT_NODE },
    { "certificate-expires", FINDING_WARNING, 0, findings_find_expiring,
        "nothing until it expires; then TLS connections fail", FINDING_AT_NODE },
    { "tls-transition", FINDING_WARNING, 0, findings_find_tls_transition, "nothing",
        FINDING_AT_NODE },
    { NULL },
};
